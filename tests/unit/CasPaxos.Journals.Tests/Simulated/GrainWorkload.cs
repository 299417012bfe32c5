using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans;
using CasPaxos.Simulation;
using Orleans.Storage;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>What the code of a journaled grain does in one process, and what it may rely on.</summary>
internal sealed class GrainWorkload
{
    private readonly Process _process;
    private readonly HistoryJudge _judge;
    private readonly TrimJudge _trims;
    private readonly SimulationRandom _random;
    private readonly Action<string> _fail;

    /// <summary>For each event of this process, how many clears it had asked for before.</summary>
    private readonly Dictionary<string, int> _clearsBefore = [];

    /// <summary>For each batch of a clear that this process has sent, the number of that clear.</summary>
    private readonly Dictionary<Guid, int> _sentClears = [];
    private Activation? _activation;
    private int _clears;
    private bool _isClearing;

    public GrainWorkload(
        Process process, HistoryJudge judge, TrimJudge trims, SimulationRandom random, Action<string> fail)
    {
        (_process, _judge, _trims, _random, _fail) = (process, judge, trims, random, fail);
        process.Sending += TakeRequest;
        judge.Cleared += (batch, removed) => Require(
            !_sentClears.TryGetValue(batch, out var clear)
                || !removed.Any(raised => _clearsBefore.GetValueOrDefault(raised) >= clear),
            "a clear has removed an event that was raised after it");
    }

    /// <summary>The share of the steps that clear the log.</summary>
    public double Clears { get; init; }

    public int Confirmed { get; private set; }

    public async Task StepAsync()
    {
        try
        {
            var grain = _activation ??= await ActivateAsync();
            await (_random.Chance(Clears) ? ClearAsync(grain) : _random.Next(10) switch
            {
                < 5 => RaiseAsync(grain),
                < 8 => RaiseConditionallyAsync(grain),
                _ => RefreshAsync(grain),
            });
            if (_trims.Keep.Trims && _random.Chance(0.3))
            {
                await (_random.Chance(0.5) ? RetrieveAsync(grain) : LoadWithoutSnapshotAsync());
            }

            if (_random.Chance(_trims.Keep.Trims ? 0.15 : 0.03))
            {
                await grain.Adaptor.PostOnDeactivate();
                _activation = null;
            }
        }
        catch (GrainStateOutcomeUnknownException)
        {
            _activation = null; // An answer was lost, and an import has replaced what could show it.
        }
    }

    /// <summary>Checks, when nothing else runs, that a new activation has the state and events of the log.</summary>
    public async Task CheckAsync()
    {
        var grain = await ActivateAsync();
        await RaiseAsync(grain);

        // A trim in the background ends meanwhile.
        await Task.Delay(TimeSpan.FromSeconds(_trims.Keep.Trims ? 10 : 0), _process.Time);
        var events = await grain.Adaptor.RetrieveLogSegment(_trims.Trimmed, grain.Adaptor.ConfirmedVersion);
        Require(grain.Adaptor.ConfirmedView.SequenceEqual(_judge.Entries), "a new activation has a wrong state");
        Require(events.SequenceEqual(_judge.Entries.Skip(_trims.Trimmed)), "a grain has retrieved wrong events");
    }

    private async Task<Activation> ActivateAsync()
    {
        var grain = new Activation(_process, _judge, _fail, NewDeployment());
        await grain.Adaptor.PreOnActivate();
        await grain.Adaptor.PostOnActivate();
        await RefreshAsync(grain);
        return grain;
    }

    /// <summary>Trimming is sometimes off again, and the caches of other activations often do not fit.</summary>
    private Deployment NewDeployment() => !_trims.Keep.Trims ? new(_random.Pick([0, 3, 20])) : new(_random.Pick([1, 4]))
    {
        SnapshotVersion = _random.Next(3),
        Keep = _random.Chance(0.6) ? _trims.Keep : default,
        OtherClocks = () => [_random.Chance(0.8) ? _trims.Now : null],
    };

    /// <summary>A silo that cannot read a lasting snapshot gets the whole state or none.</summary>
    private async Task LoadWithoutSnapshotAsync()
    {
        var deployment = _random.Chance(0.5)
            ? new Deployment(SnapshotEvents: 0)
            : new Deployment(SnapshotEvents: int.MaxValue) { Serializer = new ForgetfulSerializer() };
        var (moment, events) = (_judge.Moment, deployment.Open(_process));
        events.View = [];
        try
        {
            await events.RefreshAsync();
            Require(
                events.View.Count == events.Version
                    && _judge.WasState(events.View.Aggregate(0, HistoryJudge.Add), moment),
                "a state was made from a part of the events");
        }
        catch (OrleansException refusal)
        {
            Require(_trims.Trims > 0, $"a journal with all events was refused: {refusal.Message}");
        }
        catch (LogException)
        {
            // An activation would try again.
        }
    }

    private async Task RetrieveAsync(Activation grain)
    {
        var seen = grain.Adaptor.ConfirmedView.ToList();
        var from = _random.Next(seen.Count + 1);
        try
        {
            var events = await grain.Adaptor.RetrieveLogSegment(from, seen.Count);
            Require(events.SequenceEqual(seen.Skip(from)), "a grain has retrieved wrong events");
        }
        catch (EventsTrimmedException trimmed)
        {
            Require(trimmed.FirstVersion > from && trimmed.FirstVersion <= seen.Count, "a wrong version is the first");
        }
        catch (OrleansException failure) when (failure is InconsistentStateException or GrainStateUnavailableException)
        {
            // The activation is outdated, or cut off.
        }
    }

    private async Task RefreshAsync(Activation grain)
    {
        var moment = _judge.Moment;
        await grain.Adaptor.Synchronize();
        Require(grain.ShowsStateSince(moment), "a refresh has left a grain with an old state");
    }

    private async Task RaiseAsync(Activation grain)
    {
        var (moment, events) = (_judge.Moment, Enumerable.Range(0, _random.Between(1, 3)).Select(NewEvent).ToList());
        grain.Adaptor.SubmitRange(events);
        await grain.Adaptor.ConfirmSubmittedEntries();
        Require(events.TrueForAll(_judge.WasStored), "a confirmed event was never stored");
        Require(grain.ShowsStateSince(moment), "a grain has confirmed an event on a history that was replaced");
        Confirmed += events.Count;
    }

    private async Task RaiseConditionallyAsync(Activation grain)
    {
        var (seen, raised) = (grain.Adaptor.ConfirmedView.ToList(), NewEvent(0));
        var isStored = await grain.Adaptor.TryAppend(raised);
        Require(isStored == _judge.WasStored(raised), "a conditional event got a wrong answer");
        Require(
            !isStored || grain.Adaptor.ConfirmedView.SequenceEqual([.. seen, raised]),
            "a conditional event was applied to another state than the one that its grain saw");
    }

    /// <summary>The caller may give up, and then goes on to raise events.</summary>
    private async Task ClearAsync(Activation grain)
    {
        await grain.Adaptor.Synchronize();
        if (_random.Chance(0.3))
        {
            grain.Adaptor.Submit(NewEvent(0));
        }

        var wait = TimeSpan.FromMilliseconds(_random.Pick([10, 100, 700, 60_000]));
        using var patience = new CancellationTokenSource(wait, _process.Time);
        (_clears, _isClearing) = (_clears + 1, true);
        var (moment, clear) = (_judge.Moment, grain.Adaptor.ClearLogAsync(patience.Token));
        using var givenUp = patience.Token.Register(() => _isClearing = false);
        try
        {
            await clear;
            Require(grain.Adaptor.ConfirmedVersion == 0 && grain.ShowsStateSince(moment), "a clear has left events");
        }
        catch (Exception failure) when (failure is OperationCanceledException or InconsistentStateException)
        {
            await RaiseAsync(grain);
        }
    }

    private void TakeRequest(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        if (key == LogKeys.Of(Activation.LogName) && LogRootFormat.Decode(value).Batches.LastOrDefault() is { } batch
            && !_judge.HasBatch(batch.Id)
            && Activation.Read(SegmentFormat.DecodeEntries(batch, batch.Content.Inline, 0, 1)[0].Data) is null)
        {
            _sentClears[batch.Id] = _clears;
            Require(_isClearing, "a clear was sent after its caller had given up");
        }
    }

    private string NewEvent(int place)
    {
        var raised = $"{_random.NextInt64():x}-{place}";
        _clearsBefore[raised] = _clears;
        _trims.TakeRaised(raised);
        return raised;
    }

    private void Require(bool condition, string violation)
    {
        if (!condition)
        {
            _fail(violation);
        }
    }
}
