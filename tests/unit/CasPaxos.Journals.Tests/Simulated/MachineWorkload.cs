using System.Text;
using CasPaxos.Logs;
using CasPaxos.Simulation;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>One replica of a state machine. Its state is the judge's checksum of all commands.</summary>
internal sealed class MachineWorkload(Process process, HistoryJudge judge, SimulationRandom random, Action<string> fail)
{
    public const string LogName = "machine";

    private readonly ReplicatedStateMachine<int, string> _machine =
        new(process.OpenLog(LogName), static () => 0, HistoryJudge.Add, new() { SnapshotEvery = random.Pick([3, 20]) });

    public static string Read(ReadOnlyMemory<byte> entry) => Encoding.UTF8.GetString(entry.Span).Trim('"');

    public async Task StepAsync()
    {
        try
        {
            await (random.Chance(0.7) ? ExecuteAsync() : ReadAsync());
        }
        catch (LogException failure) when (failure is LogUnavailableException or LogOutcomeUnknownException)
        {
            // The judge has seen what became of it.
        }
    }

    public async Task ReadAsync()
    {
        var moment = judge.Moment;
        if (!judge.WasState(await _machine.ReadAsync(), moment))
        {
            fail("a state machine has returned a state that its log did not have");
        }
    }

    private async Task ExecuteAsync()
    {
        var (moment, command) = (judge.Moment, $"{random.NextInt64():x}");
        var (prepared, state) = (_machine.Prepare(command), 0);
        try
        {
            state = await _machine.ExecutePreparedAsync(prepared);
        }
        catch (LogOutcomeUnknownException unknown) when (!unknown.IsPermanent)
        {
            state = await _machine.ExecutePreparedAsync(prepared);
        }

        if (!judge.WasStored(command) || !judge.WasState(state, moment))
        {
            fail("a state machine has applied a command to a state that its log did not have");
        }
    }
}
