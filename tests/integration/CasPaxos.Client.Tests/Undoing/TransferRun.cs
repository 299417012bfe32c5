using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Orleans.Admin;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Client.Tests.Undoing;

/// <summary>
/// One seed (rules U1 and U2). A file is written in the middle of transfers. Later, in the middle of others, one
/// account or all of them are saved, and go back to that file. At last the accounts finish their transactions.
/// </summary>
internal sealed class TransferRun
{
    private readonly SimulationRandom _random;
    private readonly RegisterStore _store;
    private readonly Process _client;
    private readonly TransferWorld _world;
    private readonly string _targets;
    private readonly bool _isOneMoment;
    private readonly bool _acceptsLoss;
    private (int Settled, int Refused, int Lost) _counts;

    /// <summary>The accounts that were written with an undecided prepare record, and with a warning.</summary>
    private List<char> _doubted = [];

    /// <summary>The transfers whose loss the import has announced, for the accounts that it does not replace.</summary>
    private List<int> _risked = [];

    private TransferRun(long seed)
    {
        var events = new EventQueue();
        _random = new SimulationRandom(seed);
        _store = new RegisterStore(events, _random);
        _client = new Process(events, _store, _random);
        _acceptsLoss = _random.Chance(0.3);

        // Only with an outsider can one of several replaced accounts have a needed commit record, and another none.
        _world = new TransferWorld(_store, _random, hasOutsider: _random.Chance(_acceptsLoss ? 0.6 : 0.2));
        (_targets, _isOneMoment) = (_random.Chance(_acceptsLoss ? 0.6 : 0.3) ? "abcd" : "a", _random.Chance(0.6));
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Settled, int Refused, int Lost) Run(long seed)
    {
        var run = new TransferRun(seed);
        return (run._client.Threads.Play(run.RunAsync), run._counts.Settled, run._counts.Refused, run._counts.Lost);
    }

    private static char AccountOf(ExportLine line) => line.Key!.Split('/')[3][0];

    private List<int> CommittedIn(char account) =>
        [.. _world.Committed.Where(one => one.Value.Contains(account)).Select(static one => one.Key).Order()];

    private async Task<string?> RunAsync()
    {
        _world.Stir(_random.Between(3, 40));
        var began = _targets.ToDictionary(static account => account, CommittedIn);
        var lines = Export();
        var ended = _targets.ToDictionary(static account => account, CommittedIn);
        _world.Stir(_random.Between(0, 30));
        if (await FindLossInSavedAsync() is { } unsaved)
        {
            return unsaved;
        }

        _world.AbortUndecided(); // The grains are deactivated.
        var (written, refusal) = await ImportAsync(lines);
        _counts.Refused += refusal is null ? 0 : 1;
        if (refusal?.Contains("does not show", StringComparison.Ordinal) == true && _isOneMoment
            && !_world.Accounts.Contains('x') && lines.TrueForAll(static line => line.Unreadable is null))
        {
            return $"a whole backup was refused: {refusal}";
        }

        return _acceptsLoss && refusal is not null
            ? $"the loss of a transfer was accepted, but: {refusal}"
            : Judge(written, began, ended);
    }

    private string? Judge(List<char> written, Dictionary<char, List<int>> began, Dictionary<char, List<int>> ended)
    {
        _world.Finish();
        foreach (var account in _world.Accounts.Except(_doubted.Intersect(written)))
        {
            var found = _world.Read(account).CommittedState;
            var (least, most) = written.Contains(account)
                ? (began[account], ended[account])
                : (CommittedIn(account), CommittedIn(account));
            _counts.Lost += least.Except(found).Count();
            var lost = least.Except(found).Except(written.Contains(account) ? [] : _risked);
            if (lost.Concat(found.Except(most)).ToList() is [var wrong, ..])
            {
                return $"account {account} {(found.Contains(wrong) ? "has" : "lacks")} transfer {wrong}";
            }
        }

        return null;
    }

    private List<ExportLine> Export()
    {
        var lines = new List<ExportLine>();
        foreach (var key in "abcd".Select(TransferWorld.KeyOf))
        {
            _world.Stir(_isOneMoment ? 0 : _random.Between(0, 12));
            if (_store.Registers.GetValueOrDefault(key) is { Exists: true } found)
            {
                lines.Add(_random.Chance(0.05)
                    ? new ExportLine { Key = key.Text, Unreadable = "damaged" }
                    : ExportLine.Of(key, found.ETag, found.Payload));
            }
        }

        return lines;
    }

    /// <summary>An undo saves a register without its coordinators, which go on meanwhile.</summary>
    private async Task<string?> FindLossInSavedAsync()
    {
        var (key, least) = (TransferWorld.KeyOf('a'), CommittedIn('a'));
        if (_store.Registers.GetValueOrDefault(key) is not { Exists: true } found)
        {
            return null;
        }

        _world.Stir(_random.Between(0, 1) * 15);
        var (lines, isInDoubt) = await new PresentTransactions(_client, new(_client))
            .SettleAsync(new(key, found.ETag) { Value = found.Payload }, default);
        var saved = TransferWorld.Decode(lines?[0].Value ?? found.Payload);
        return isInDoubt ? (_world.Accounts.Contains('x') ? null : "a saved state is in doubt")
            : saved.PendingStates.Count > 0 ? "a saved state has a prepare record"
            : least.Except(saved.CommittedState).Concat(saved.CommittedState.Except(CommittedIn('a'))).Any()
                ? "a saved state has the wrong transfers"
            : null;
    }

    /// <summary>A call may activate a coordinator. One participant that is not replaced does not confirm.</summary>
    private void CommitAfterTheCheck()
    {
        var accounts = _targets.Length == 1 ? "abc" : "ax";
        if (accounts.All(_world.Accounts.Contains) && _random.Chance(0.5))
        {
            accounts.ToList().ForEach(_world.Advance);
            _world.TryCommit(_world.Prepare(accounts));
            _world.AbortUndecided();
            _world.Advance('b');
        }
    }

    /// <returns>The accounts that have got the value of the file.</returns>
    private async Task<(List<char> Written, string? Refusal)> ImportAsync(List<ExportLine> lines)
    {
        var header = new ExportHeader(1, ExportKind.Backup, Guid.Empty, DateTimeOffset.UnixEpoch, "", 0)
        {
            Moment = _isOneMoment ? DateTimeOffset.UnixEpoch : null,
        };
        using var file = new MemoryStream();
        await new ExportContent(header, lines).WriteAsync(file, new Pace(_client.Time), default);
        var prefix = _targets.Length > 1 ? "grains/bank/account/" : TransferWorld.KeyOf('a').Text;
        var options = new ImportOptions("a test", []) { Prefix = prefix, Overwrite = true };
        string? warning;
        try
        {
            (options, warning) = await ImportTransactions.PrepareAsync(
                _client, file, options with { AcceptLoss = _acceptsLoss }, default);
        }
        catch (AdminException refusal)
        {
            return ([], refusal.Message);
        }

        var accepted = _acceptsLoss ? warning ?? "" : "";
        _doubted = [.. _targets.Where(account => accepted.Contains("more such", StringComparison.Ordinal)
            || accepted.Contains($"'{TransferWorld.KeyOf(account)}' was in the middle", StringComparison.Ordinal))];
        var replaced = lines.Where(static line => line.Value is not null).Select(AccountOf).Intersect(_targets);
        var coordinators = _targets.Where(account => accepted.Contains("has not confirmed", StringComparison.Ordinal)
            && _world.DecisionsOf(account).Exists(one => _world.Committed[one].Except(replaced).Any())).ToList();
        CommitAfterTheCheck();
        _risked = [.. coordinators.SelectMany(_world.DecisionsOf)];
        var (import, written) = (new RegisterImport(_client, options, true, null, _random.NextGuid), new List<char>());
        foreach (var line in options.Amend(lines).Where(line => options.Wants(line.Owner) && line.Value is not null))
        {
            var (result, _, _) = await import.WriteAsync(new(line.Owner, line.Value), default);
            written.AddRange(result == ImportResult.Conflict ? [] : [AccountOf(line)]);
            _counts.Settled += lines.Contains(line) ? 0 : 1;
        }

        return (written, null);
    }
}
