using CasPaxos.Simulation.Clients;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests.Activations;

/// <summary>Compares what the activations of one grain are told with what they read later.</summary>
internal sealed class ActivationJudge(ClientWorld world)
{
    private readonly List<Call> _calls = [];
    private readonly List<(string Text, long Since)> _stored = [];

    public int Conflicts { get; private set; }

    public int Unknown { get; private set; }

    /// <summary>Records a write or a clear. The state object stands for its activation.</summary>
    public async Task ChangeAsync(ClientProcess silo, GrainState<Diary> state, bool isClear, Func<Task> change)
    {
        var call = new Call(silo, state, state.State!.Text, isClear);
        _calls.Add(call);
        try
        {
            await change();
            call.IsAcknowledged = true;
            _stored.Add((isClear ? "" : call.Text, world.Stamp()));
        }
        catch (Exception failure)
        {
            var cause = failure is OperationCanceledException ? failure.InnerException : failure;
            call.IsDenied = cause is GrainStateUnavailableException or InconsistentStateException;
            Unknown += cause is GrainStateOutcomeUnknownException ? 1 : 0;
            throw;
        }
        finally
        {
            call.Ended = world.Stamp();
        }
    }

    public void OnKilled(ClientProcess silo) =>
        _calls.FindAll(call => call.Silo == silo).ForEach(call => call.Ended = Math.Min(call.Ended, world.Stamp()));

    /// <summary>A read shows all that was acknowledged or read before it, unless it was knowingly cleared.</summary>
    public void JudgeRead(string text, long began)
    {
        var clears = _calls.FindAll(static call => call.IsClear);
        if (_stored.Find(one => one.Since < began && !Contains(text, one.Text)
            && !clears.Exists(clear => Contains(clear.Text, one.Text))) is { Text: { } lost })
        {
            world.Violate($"'{lost}' was stored, but a later read finds '{text}'");
        }

        if (text.Length > 0 && !_calls.Exists(call => call is { IsClear: false, IsDenied: false } && call.Text == text))
        {
            world.Violate($"a read finds '{text}', although its write has reported that nothing was changed");
        }

        if (text.Length > 0
            && clears.Exists(one => one.IsAcknowledged && one.Ended < began && Contains(one.Text, text)))
        {
            world.Violate($"'{text}' was cleared, but a later read finds it");
        }

        _stored.Add((text, world.Stamp()));
    }

    /// <summary>Neither an activation's own write in doubt nor one from before its read may cause a conflict.</summary>
    public void JudgeConflict(GrainState<Diary> activation, long readAt)
    {
        Conflicts++;
        if (!_calls.Exists(call => !ReferenceEquals(call.Activation, activation) && call.Ended > readAt))
        {
            world.Violate("an activation gets a conflict, although no other one has written since its read");
        }
    }

    private static bool Contains(string text, string earlier) => text.StartsWith(earlier, StringComparison.Ordinal);

    private sealed record Call(ClientProcess Silo, object Activation, string Text, bool IsClear)
    {
        public long Ended { get; set; } = long.MaxValue;

        public bool IsAcknowledged { get; set; }

        public bool IsDenied { get; set; }
    }
}
