using CasPaxos.Changes;
using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Client.Tests.Asking;

/// <summary>
/// One seed (rule U3). Two commands have small and large states read and settled by up to three silos of two builds.
/// A command may fail in a mishap. But it gets no wrong answer, and goes on without one only if no silo could give it.
/// </summary>
internal sealed class ExchangeRun
{
    private readonly EventQueue _events = new();
    private readonly SimulationRandom _random;
    private readonly RegisterStore _store;
    private readonly Mishap _mishap;
    private readonly List<AskedSilo> _silos = [];
    private (int Answered, int InPieces, int Unchecked, int Refused) _counts;
    private string? _violation;

    private ExchangeRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _store = new RegisterStore(_events, _random);
        _mishap = _random.Pick<Mishap>(Enum.GetValues<Mishap>());
    }

    private enum Mishap
    {
        None,
        LostMessages,
        DeadSilos,
        PausedCommand,
        UnreadableStates,
        HangingReads,
        MissingKeys,
        DamagedPiece,
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Answered, int InPieces, int Unchecked, int Refused) Run(long seed)
    {
        var run = new ExchangeRun(seed);
        var script = run.NewProcess();
        var violation = script.Threads.Play(() => run.RunAsync(script), run.FindViolation);
        return (violation, run._counts.Answered, run._counts.InPieces, run._counts.Unchecked, run._counts.Refused);
    }

    /// <summary>The silos never rest, so a command that hangs would not end the run.</summary>
    private string? FindViolation() => _events.Now > 20 * TimeSpan.TicksPerMinute ? "a command hangs" : _violation;

    private static TransactionReader ReaderOf(Process process) =>
        new(() => new(AskedSilo.RecordIn(process), process.Time));

    private Process NewProcess() => new(_events, _store, _random);

    private async Task<string?> RunAsync(Process script)
    {
        await AskedSilo.RecordIn(script).UpdateAsync(static _ => new([AskedSilo.Kind], []), default);
        for (var count = _random.Between(1, 3); count > 0; count--)
        {
            StartSilo();
            await script.PauseAsync(secondsMax: 2);
        }

        Process[] commands = [NewProcess(), NewProcess()];
        var work = commands.Select(one => one.Threads.Start(() => RunCommandAsync(one, one == commands[0]))).ToList();
        await script.PauseAsync(secondsMax: 3);
        Strike(commands[0]);
        foreach (var command in work)
        {
            await command;
        }

        return _mishap == Mishap.None ? await FailBetweenChecksAsync(script) : null;
    }

    /// <summary>A command gives its warnings after the first check of rule U2, and writes after the second.</summary>
    private async Task<string?> FailBetweenChecksAsync(Process process)
    {
        var (reader, key) = (ReaderOf(process), new RegisterKey(NewState(isPresent: true).Key));
        var present = new PresentTransactions(process, reader) { Replaced = new HashSet<string> { key.Text } };
        var stored = _store.Registers[key];
        ListedRegister[] listed = [new(key, stored.ETag) { Value = stored.Payload }];
        await present.FindUnconfirmedAsync(listed.ToAsyncEnumerable(), default);
        var hasWarned = reader.Warnings.Any();
        _silos.ForEach(static silo => silo.Refuses = true);
        return await present.MayReplaceAsync(key, stored, default) == hasWarned ? null
            : hasWarned ? "refused after a warning"
            : "unchecked without a warning";
    }

    private void StartSilo()
    {
        // A read ends by a timer of its process, so those of a dead one never end.
        var states = NewProcess();
        states.Network.IsCutOff = _mishap is Mishap.UnreadableStates or Mishap.HangingReads;
        states.Threads.IsDead = _mishap == Mishap.HangingReads;
        var silo = new AskedSilo(NewProcess(), states, isNew: _random.Chance(0.5));
        _silos.Add(silo);
        foreach (var takesProbes in (bool[])[true, false])
        {
            _ = silo.Process.Threads.Start(
                () => silo.RunAsync(takesProbes, failure => _violation ??= $"refused by a silo: {failure}"));
        }
    }

    private void Strike(Process command)
    {
        _store.Faults = _mishap == Mishap.LostMessages ? 0.01 : 0;
        foreach (var silo in _silos.Where(_ => _random.Chance(0.8)))
        {
            silo.Process.Threads.IsDead = _mishap == Mishap.DeadSilos;
            silo.LacksKeys = _mishap == Mishap.MissingKeys;
        }

        if (_mishap == Mishap.PausedCommand)
        {
            command.Threads.Pause(TimeSpan.FromSeconds(_random.Between(15, 90)).Ticks, stopsClock: false);
        }
        else if (_mishap == Mishap.DamagedPiece)
        {
            _store.Changed += Damage;
        }
    }

    /// <summary>The middle of such a large register lies in the base64 of a piece.</summary>
    private void Damage(RegisterKey key, Snapshot stored)
    {
        if (stored.Payload.Length / ValuePiece.BytesMax == 1 && !FoundState.MayBeAt(key.Text) && _random.Chance(0.3))
        {
            var bytes = stored.Payload.ToArray();
            bytes[bytes.Length / 2] = bytes[bytes.Length / 2] == 'A' ? (byte)'B' : (byte)'A';
            _store.Registers[key] = new(stored.ETag, bytes);
            _store.Changed -= Damage;
        }
    }

    /// <param name="isFirst">Only the first command is paused, and only it asks about present states.</param>
    private async Task RunCommandAsync(Process process, bool isFirst)
    {
        var command = new Command(
            ReaderOf(process),
            MayFail: _mishap is Mishap.PausedCommand or Mishap.UnreadableStates ? isFirst : _mishap != Mishap.None);
        await process.PauseAsync(secondsMax: isFirst ? 0 : 6);
        for (var batch = 0; batch < 3; batch++)
        {
            var states = Enumerable.Range(0, _random.Between(1, 3))
                .Select(_ => NewState(isPresent: isFirst && _random.Chance(0.6))).ToList();
            foreach (var asking in states.ConvertAll(state => JudgeAsync(command, state)))
            {
                await asking;
            }

            await process.PauseAsync(secondsMax: 1);
        }
    }

    private FoundState NewState(bool isPresent)
    {
        var grain = GrainId.Create(_random.Chance(0.1) ? AskedSilo.NewType : AskedSilo.OldType, $"{_random.Next()}");
        var key = GrainStateKey.Of("grains", "bank", grain, "book").Register;
        var length = _random.Between(1, 50) + (_random.Chance(0.1) ? 2 * ValuePiece.BytesMax : 0);
        var payload = new byte[isPresent && _random.Chance(0.1) ? 0 : length]; // The serializer refuses an empty one.
        _random.NextBytes(payload);
        var value = new GrainStateRecord(false, null, payload) { Version = _random.Chance(0.1) ? 2 : 1 }.Encode();
        if (isPresent)
        {
            _store.Execute(key, new Change.Put(value));
        }

        return FoundState.Of(ExportLine.Of(key, default, value), value) with { IsPresent = isPresent };
    }

    private async Task JudgeAsync(Command command, FoundState state)
    {
        var record = state.Record!.Value;
        var subject = (state.Name.Grain.Type, record.Version);
        try
        {
            if (await AskAsync(command.Reader, state) is { } isRight)
            {
                _violation ??= isRight ? null : "a wrong answer";
                _counts.Answered++;
                _counts.InPieces += record.Payload.Length > ValuePiece.BytesMax ? 1 : 0;
                command.Answered.Add(subject);
                return;
            }

            _counts.Unchecked++;
            _violation ??= !command.Reader.Warnings.Any() ? "unchecked without a warning"
                : record.Payload.IsEmpty ? null
                : _silos.Exists(silo => silo.Knows(state.Key, record.Version) && !silo.Process.Threads.IsDead)
                    ? "unchecked beside a silo that knows the class"
                : command.Answered.Contains(subject) ? "unchecked after others of its class were checked"
                : null;
        }
        catch (Exception failure) when (failure is AdminException or TimeoutException or InvalidDataException)
        {
            _counts.Refused++;
            _violation ??= command.MayFail ? null : $"refused without a mishap of its own: {failure.Message}";
        }
    }

    /// <returns>Whether the answer is right; null if the command takes the state for an ordinary one.</returns>
    private async Task<bool?> AskAsync(TransactionReader reader, FoundState state)
    {
        var (payload, number) = (state.Record!.Value.Payload, _random.Between(0, 1) * _random.Between(1, 200));
        return number == 0 || payload.IsEmpty
            ? (await reader.ReadAsync(state, default))?.Committed.Equals(AskedSilo.NumberOf(payload))
            : (await reader.SettleAsync(state, number, default))?.Payload.Span
                .SequenceEqual(AskedSilo.Settle(payload, number));
    }

    private sealed record Command(TransactionReader Reader, bool MayFail)
    {
        public HashSet<(GrainType Type, int Version)> Answered { get; } = [];
    }
}
