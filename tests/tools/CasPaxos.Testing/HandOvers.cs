using CasPaxos.Changes;
using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Testing;

/// <summary>
/// Lets the teams 0 and 1 exchange half of their partitions again and again. Their shares stay equal, so self-healing
/// has nothing to balance. The commands <c>grow</c> and <c>drain</c> would need new stores for each repetition.
/// </summary>
public sealed class HandOvers : IAsyncDisposable
{
    private const int RegistersPerSecond = 30;

    private readonly CancellationTokenSource _end = new();
    private readonly Random _random = new(1);
    private readonly Task _running;
    private volatile int _begun;
    private volatile int _moved;
    private volatile bool _isUnderWay;
    private volatile string _obstacle = "none";

    /// <summary>Begins the work.</summary>
    /// <param name="connect">Is called for each attempt, since the members may have changed.</param>
    /// <param name="seconds">A hand-over lasts about so long at least, also in an empty cluster.</param>
    public HandOvers(Func<Task<(RegisterClient Registers, IDisposable Connection)>> connect, int seconds) =>
        _running = Task.Run(() => RunAsync(connect, ballast: 2 * seconds * RegistersPerSecond));

    /// <summary>How often a partition has come to another team. A hand-over that is taken back moves none.</summary>
    public int Moved => _moved;

    /// <summary>Waits until partitions are moving.</summary>
    public Task WaitUntilUnderWayAsync() => WaitAsync(() => _isUnderWay);

    /// <summary>Waits until a further hand-over has begun, so that most of it lies ahead.</summary>
    public Task WaitForBeginningAsync()
    {
        var before = _begun;
        return WaitAsync(() => _begun > before);
    }

    /// <summary>Waits until <see cref="Moved"/> is above a number.</summary>
    public Task WaitUntilMovedAsync(int moreThan) => WaitAsync(() => _moved > moreThan);

    /// <summary>Returns the change under way; null if there is none, or if the nodes do not answer in time.</summary>
    internal static async Task<ChangeProgress?> ReadChangeAsync(RegisterClient registers)
    {
        try
        {
            return (await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(default)).Change;
        }
        catch (RegisterException)
        {
            return null;
        }
    }

    /// <summary>Ends the work. A hand-over may stay under way.</summary>
    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // Each wait reports its failure.
        _end.Dispose();
    }

    /// <summary>
    /// The keys are copied last, so that the writes of an application are soon behind the copied page, where only rule
    /// P2 takes them to the taker.
    /// </summary>
    private Task AddBallastAsync(RegisterClient registers, int count) => Parallel.ForAsync(
        0,
        count,
        new ParallelOptions { MaxDegreeOfParallelism = 64, CancellationToken = _end.Token },
        async (number, stop) => await registers.Slots.ExecuteOrThrowAsync(
            new RegisterKey($"~ballast/{number}"), new Change.Put("ballast"u8.ToArray()), stop));

    private async Task WaitAsync(Func<bool> holds)
    {
        await Eventually.ReachedAsync(
            () => Task.FromResult((IsOver: holds() || _running.IsCompleted, $"hand-overs last met: {_obstacle}")),
            static seen => seen.IsOver);
        await (_running.IsCompleted ? _running : Task.CompletedTask);
    }

    private async Task RunAsync(Func<Task<(RegisterClient Registers, IDisposable Connection)>> connect, int ballast)
    {
        for (; ; await Task.Delay(500, _end.Token))
        {
            try
            {
                var (registers, connection) = await connect().WaitAsync(_end.Token);
                using (connection)
                {
                    await AddBallastAsync(registers, ballast);
                    ballast = 0;
                    await ExchangeAsync(registers);
                }
            }
            catch (Exception failure) when (failure is RegisterException or AcceptorUnavailableException
                or MemberRefusedException or InvalidOperationException)
            {
                _obstacle = failure.Message; // Nodes are away, or another process was faster.
            }
        }
    }

    private async Task ExchangeAsync(RegisterClient registers)
    {
        var changes = new MembershipChanges(registers, new MembershipOptions());
        var commands = new TeamCommands(registers, static _ => null, nameof(HandOvers)) { Rate = RegistersPerSecond };
        var record = await changes.ReadAsync(_end.Token);
        while (record is { Change: null, Configuration.Map: { } map })
        {
            _isUnderWay = false;
            record = await commands.TakeAsync(Plan(map), new HealingView(record, [], []), _end.Token);
            _begun += record.Change is null ? 0 : 1;
        }

        if (record.Configuration is { IsHandingOver: true, Map.Holders: var before })
        {
            _isUnderWay = true;
            var after = (await changes.FinishAsync(progress: null, _end.Token)).Configuration.Map!.Holders;
            _isUnderWay = false;
            _moved += before.Zip(after).Count(static one => one.First.Team != one.Second.Team);
        }
    }

    private HealingStep Plan(PartitionMap map) => map.Teams.Any(static team => team.HasLeftovers)
        ? new HealingStep.Clean("Partitions have moved.")
        : new HealingStep.HandOver(
            map.Holders.Index().GroupBy(static one => one.Item.Team)
                .SelectMany(team => team.OrderBy(_ => _random.Next()).Take(team.Count() / 2))
                .ToDictionary(static one => one.Index, static one => 1 - one.Item.Team),
            "The teams exchange partitions.");
}
