using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Moving;

/// <summary>
/// A move in the lifecycle of a silo: fails the start in a wrong phase, begins the move, and keeps the list of silos in
/// the record up to date.
/// </summary>
/// <param name="gate">The move.</param>
/// <param name="patience">How long the start waits for the registers, and for other silos.</param>
/// <param name="jobs">Runs the background work.</param>
/// <param name="logger">The log.</param>
internal sealed partial class MoveWatch(MoveGate gate, TimeSpan patience, JobRunner jobs, ILogger logger) : IDisposable
{
    /// <summary>About a minute. On a busy machine, a silo is a member long before it has entered itself.</summary>
    public const int LooksToBeSure = 12;

    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(250);

    /// <summary>A silo without a move starts without a quorum too. Its first operation then does the check.</summary>
    private static readonly TimeSpan PatienceWithoutMove = TimeSpan.FromSeconds(2);

    private Dictionary<string, int> _mismatches = [];
    private bool _participates;
    private bool _isCleanedUp;

    /// <summary>Copies in the background, on one silo, until <see cref="MoveGate.IsCopied"/>. May be null.</summary>
    public Func<CancellationToken, Task>? Copy { get; set; }

    /// <summary>Cleans up in the background, on the silo that ends the move. May be null.</summary>
    public Func<CancellationToken, Task>? CleanUp { get; set; }

    /// <summary>Returns <see cref="MoveRecord.Converts"/>. Null if this silo has no source of states.</summary>
    public Func<bool>? Converts { get; set; }

    private JobLoop Job => field ??= jobs.Add(
        new($"move of {gate.Subject}", LookAgain, gate.Phase == MovePhase.None ? CleanUpAsync : LookAsync)
        {
            StartsAtOnce = true,
            IsDue = () => !_isCleanedUp,
            LogFailure = failure => LogFailed(failure, gate.Subject, failure.Message),
            LogsOutages = true,
        });

    /// <summary>A second call has no effect, since a provider may be added twice.</summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (!Interlocked.Exchange(ref _participates, true))
        {
            lifecycle.Subscribe($"Move of {gate.Subject}", ServiceLifecycleStage.Active, StartAsync, StopAsync);
        }
    }

    public void Dispose() => Job.Cancel();

    /// <exception cref="OrleansConfigurationException">The silo is in a wrong phase.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await JoinAsync(cancellationToken);
        if (gate.Phase != MovePhase.None)
        {
            LogJoined(gate.Subject, gate.Phase, gate.HasMoved ? "the registers" : "the source");
            Job.Start();
        }
        else if (gate.HasEnded && CleanUp is not null)
        {
            Job.Start();
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => Job.StopAsync(cancellationToken);

    /// <summary>
    /// Removes dead silos from the record, and notes members that are not in it. A silo joins the cluster before it
    /// enters itself, so only a difference that has lasted for several looks counts.
    /// </summary>
    public async Task LookAsync(CancellationToken cancellationToken)
    {
        var (self, live, mismatched) = (gate.Members.Self, gate.Members.Live, new HashSet<string>());
        var lasting = _mismatches.Where(static one => one.Value + 1 >= LooksToBeSure).Select(static one => one.Key);
        var record = await gate.UpdateAsync(
            record =>
            {
                if (record is null or { Stage: MoveStage.Ended })
                {
                    return null;
                }

                var silos = record.Silos.SetItem(self, gate.Phase);
                var (gone, strangers) = (silos.Keys.Except(live), live.Except(silos.Keys));
                mismatched = [.. gone, .. strangers];
                return record with
                {
                    Converts = Converts?.Invoke() ?? record.Converts,
                    Silos = silos.RemoveRange(gone.Intersect(lasting)),
                    Strangers = [.. strangers.Intersect(lasting.Union(record.Strangers))],
                };
            },
            cancellationToken);
        _mismatches = mismatched.ToDictionary(static silo => silo, silo => _mismatches.GetValueOrDefault(silo) + 1);
        if (record is { Stage: MoveStage.Moving or MoveStage.Done, Strangers.IsEmpty: false })
        {
            LogStrangers(string.Join(", ", record.Strangers), gate.Subject);
        }

        var copier = record?.Silos.FirstOrDefault(silo => silo.Value != MovePhase.Done && live.Contains(silo.Key)).Key;
        if (Copy is { } copy && copier == self && gate is { HasMoved: true, IsCopied: false })
        {
            await copy(cancellationToken);
        }
    }

    private async Task JoinAsync(CancellationToken cancellationToken)
    {
        var began = gate.Time.GetTimestamp();
        while (true)
        {
            var isLast = gate.Time.GetElapsedTime(began) >= patience;
            try
            {
                var refusal = await TryJoinAsync(cancellationToken);
                if (refusal is null)
                {
                    return;
                }

                if (isLast || !refusal.MayPass)
                {
                    throw gate.ToException(refusal);
                }
            }
            catch (Exception failure)
                when (gate.Phase == MovePhase.None && (failure is TimeoutException || Outages.IsOutage(failure)))
            {
                return;
            }
            catch (Exception failure) when (!isLast && Outages.IsOutage(failure))
            {
                LogFailed(failure, gate.Subject, failure.Message);
            }

            await Task.Delay(RetryAfter, gate.Time, cancellationToken);
        }
    }

    private async Task<MoveRefusal?> TryJoinAsync(CancellationToken cancellationToken) => gate.Phase switch
    {
        MovePhase.None =>
            await gate.TryAdmitAsync(cancellationToken).WaitAsync(PatienceWithoutMove, gate.Time, cancellationToken),
        MovePhase.Move => await gate.TryAdmitAsync(cancellationToken) ?? await gate.TrySwitchAsync(cancellationToken),
        _ => await gate.TryAdmitAsync(cancellationToken),
    };

    private async Task CleanUpAsync(CancellationToken cancellationToken)
    {
        await CleanUp!(cancellationToken);
        _isCleanedUp = true;
    }

    [LoggerMessage(4680, LogLevel.Information, "This silo has {Subject} in phase {Phase}, and writes to {Place}.")]
    private partial void LogJoined(MoveSubject subject, MovePhase phase, string place);

    [LoggerMessage(4681, LogLevel.Error,
        "The silos {Silos} take no part in the move of {Subject}. What they write to the source is lost. Stop them, " +
        "and start them in phase Move.")]
    private partial void LogStrangers(string silos, MoveSubject subject);

    [LoggerMessage(4682, LogLevel.Warning, "A step in the move of {Subject} has failed. {Reason}")]
    private partial void LogFailed(Exception failure, MoveSubject subject, string reason);
}
