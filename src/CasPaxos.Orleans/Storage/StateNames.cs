using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Finds the name under which a state is stored, if its name has assembly versions (see <see cref="BuildNames"/>). The
/// state stays in that register, so builds that run side by side share it and its ETag, and a rollback finds it.
/// </summary>
internal sealed partial class StateNames(
    string serviceId, CasPaxosGrainStorageOptions options, IRegisterClient registers, ILogger logger)
{
    private const int ReportsMax = 100;
    private const int PageRows = 100;

    /// <summary>A search of several pages of hashed keys is good for this many times its duration.</summary>
    private const int SearchReuse = 100;

    /// <summary>Another build's name is longer by at most this many bytes for each of its assemblies.</summary>
    private const int AssemblyGrowth = 32;

    /// <summary>By state object.</summary>
    private readonly ConditionalWeakTable<object, Place> _places = [];

    /// <summary>The state objects whose activation was ended.</summary>
    private readonly ConditionalWeakTable<object, object?> _refused = [];

    private readonly ConcurrentDictionary<GrainId, bool> _reported = [];
    private readonly Lock _gate = new();
    private Task<HashedNames>? _hashed;

    /// <summary>True if deleting the register of a state object could uncover the state of another build.</summary>
    public bool HidesOthers(object owner) => _places.TryGetValue(owner, out var place) && place.HasOthers;

    /// <summary>Returns the name to use for a call.</summary>
    /// <param name="owner">The state object.</param>
    /// <param name="grain">Its grain.</param>
    /// <param name="state">The name in this build.</param>
    /// <param name="activation">The grain's activation, if the call comes from there.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <exception cref="OrleansException">There are several.</exception>
    /// <exception cref="GrainStateUnavailableException">The registers do not answer.</exception>
    public async Task<string> FindAsync(
        object owner, GrainId grain, string state, IGrainContext? activation, CancellationToken stop)
    {
        if (_places.TryGetValue(owner, out var known) && known.Grain == grain && known.Asked == state)
        {
            return known.Stored;
        }

        if (_refused.TryGetValue(owner, out _))
        {
            // Orleans' providers repeat a read for ever, even after the activation. This lets their loop be collected.
            return await new TaskCompletionSource<string>().Task;
        }

        var (found, isComplete) = await SearchAsync(grain, state, stop);
        var names = BuildNames.Choose(state, found);
        if (names is not [var stored])
        {
            throw Refuse(owner, grain, names, activation);
        }

        // Without a register, each call looks again, since another build may create one first.
        if (found is not [])
        {
            _places.AddOrUpdate(owner, new(grain, state, stored, HasOthers: found.Count > 1 || !isComplete));
        }

        var unused = found.Where(one => !one.IsCleared && one.State != stored).Select(static one => one.State).ToList();
        if (unused is not [] && _reported.Count < ReportsMax && _reported.TryAdd(grain, true))
        {
            LogUnused(logger, grain, Describe(grain, [stored]), Describe(grain, unused));
        }

        return stored;
    }

    private OrleansException Refuse(object owner, GrainId grain, List<string> names, IGrainContext? activation)
    {
        var refusal = new OrleansException(
            $"Earlier builds of the application have stored a state of grain {grain} under {names.Count} keys, " +
            $"which differ in assembly versions: {Describe(grain, names)}. Only one can be used. Look at them with " +
            "'caspaxos get --state', and delete the others with 'caspaxos delete', both with --direct.");

        // Orleans' providers hide a failed read, so the caller would see only a timeout.
        if (activation is not null
            && owner.GetType().Namespace is "Orleans.EventSourcing.LogStorage" or "Orleans.EventSourcing.StateStorage")
        {
            LogRefused(logger, refusal.Message);
            _refused.AddOrUpdate(owner, null);
            _ = Detached.Run(() => EndAsync(activation, refusal));
        }

        return refusal;
    }

    /// <summary>
    /// An orderly deactivation would wait for the provider's read. On the grain's own scheduler, cancelling the
    /// activation would start such a one first.
    /// </summary>
    private static Task EndAsync(IGrainContext activation, OrleansException refusal)
    {
        activation.Deactivate(
            new(DeactivationReasonCode.ActivationFailed, refusal, refusal.Message), new(canceled: true));
        return Task.CompletedTask;
    }

    private async Task<(List<BuildName> Found, bool IsComplete)> SearchAsync(
        GrainId grain, string state, CancellationToken stop)
    {
        try
        {
            try
            {
                return (await ListAsync(grain, state, stop), true);
            }
            catch (Exception failure) when (Outages.IsOutage(failure))
            {
                // A listing needs all teams, but this build's own register wins in any case.
                if (await ReadAsync(grain, state, stop) is not { } own)
                {
                    throw;
                }

                return ([own], false);
            }
        }
        catch (Exception failure) when (Outages.IsOutage(failure))
        {
            throw new GrainStateUnavailableException(
                $"The key of the state '{state}' of grain {grain} cannot be found now. Nothing was changed. " +
                failure.Message);
        }
    }

    private async Task<List<BuildName>> ListAsync(GrainId grain, string state, CancellationToken stop)
    {
        var names = new HashSet<string>();
        var prefix = GrainStateKey.PrefixOf(options.KeyPrefix, serviceId, grain);
        var beginning = prefix + GrainStateKey.Escape(state[..state.IndexOf(',', StringComparison.Ordinal)]);
        var query = Encoding.UTF8.GetByteCount(beginning) <= RegisterKey.BytesMax ? new ListQuery(beginning) : null;
        while (query is not null)
        {
            var page = await registers.ListAsync(query with { Limit = PageRows }, stop);
            names.UnionWith(page.Registers.Select(static one => one.Key)
                .Concat(page.Unreadable.Select(static one => one.Key)).Select(static key => StateOf(key.Text)));
            query = page.Next is null ? null : query with { After = page.Next };
        }

        var longest = Encoding.UTF8.GetByteCount(prefix + GrainStateKey.Escape(state))
            + (AssemblyGrowth * state.AsSpan().Count(", Version="));
        if (longest > RegisterKey.BytesMax)
        {
            names.UnionWith((await ListHashedAsync().WaitAsync(stop)).States.Append(state));
        }

        var common = BuildNames.WithoutVersions(state);
        names.RemoveWhere(name => BuildNames.WithoutVersions(name) != common);
        if (longest <= RegisterKey.BytesMax && names.Count == 1 && names.Contains(state))
        {
            return [new(state, IsCleared: false)]; // The usual case. Its content would not change the choice.
        }

        var found = await Task.WhenAll(names.Select(name => ReadAsync(grain, name, stop)));
        return [.. found.OfType<BuildName>()];
    }

    private static string StateOf(string? name) =>
        name is not null && GrainStateKey.TryParse(name, out var parsed) ? parsed.State : "";

    /// <summary>An unreadable register counts as a state. It fails the grain only if it is chosen.</summary>
    private async Task<BuildName?> ReadAsync(GrainId grain, string state, CancellationToken stop)
    {
        var key = KeyOf(grain, state);
        try
        {
            var found = await registers.ReadAsync(key, options.TimeLimit, stop);
            var (etag, inline, _) = LargeValues.Open(key, found);
            return etag.IsAbsent ? null : new(
                state,
                GrainStateRecord.HasKnownHead(inline.Span)
                && GrainStateRecord.Parse(key, inline, withContent: false).Cleared);
        }
        catch (InvalidDataException)
        {
            return new(state, IsCleared: false);
        }
    }

    /// <summary>A hashed key does not show its grain, so all grains share one search for the names in use.</summary>
    private Task<HashedNames> ListHashedAsync()
    {
        lock (_gate)
        {
            var isOld = _hashed is null or { IsFaulted: true } or { IsCanceled: true }
                || (_hashed.IsCompleted && _hashed.Result.GoodUntil <= Stopwatch.GetTimestamp());
            return isOld ? _hashed = Detached.Run(SearchHashedAsync) : _hashed!;
        }
    }

    private async Task<HashedNames> SearchHashedAsync()
    {
        var began = Stopwatch.GetTimestamp();
        var states = new HashSet<string>();
        var query = new ListQuery(GrainStateKey.HashPrefixOf(options.KeyPrefix, serviceId))
        {
            Limit = PageRows,
            WithValues = true,
            KeepsPacked = true,
        };
        while (true)
        {
            var page = await registers.ListAsync(query);
            foreach (var register in page.Registers)
            {
                if (StateOf(await FindFullNameAsync(register)) is var state && state.Contains(','))
                {
                    states.Add(state);
                }
            }

            if (page.Next is null)
            {
                var now = Stopwatch.GetTimestamp();
                return new(states, query.After is null ? now : now + (SearchReuse * (now - began)));
            }

            query = query with { After = page.Next, Limit = ListQuery.LimitDefault };
        }
    }

    private async Task<string?> FindFullNameAsync(ListedRegister register)
    {
        var key = register.Key;
        try
        {
            var whole = await LargeValues.ReadAsync(registers, key, new(register.ETag, register.Value), default);
            return whole.Exists ? GrainStateRecord.Parse(key, whole.Payload, withContent: false).FullName : null;
        }
        catch (InvalidDataException)
        {
            return null; // The damage of one grain must not stop all others.
        }
    }

    private RegisterKey KeyOf(GrainId grain, string state) =>
        GrainStateKey.Of(options.KeyPrefix, serviceId, grain, state).Register;

    private string Describe(GrainId grain, List<string> states) =>
        string.Join(" and ", states.Select(state => $"'{KeyOf(grain, state).Text}'"));

    [LoggerMessage(4019, LogLevel.Warning,
        "Grain {Grain} uses its state under the key {Key}. Other builds of the application have left further states " +
        "of it, which are not used: {Others}. Delete them when you do not need them, or the next build cannot choose.")]
    private static partial void LogUnused(ILogger logger, GrainId grain, string key, string others);

    [LoggerMessage(4060, LogLevel.Error, "A journaled grain cannot be activated. {Refusal}")]
    private static partial void LogRefused(ILogger logger, string refusal);

    private sealed record Place(GrainId Grain, string Asked, string Stored, bool HasOthers);

    private sealed record HashedNames(HashSet<string> States, long GoodUntil);
}
