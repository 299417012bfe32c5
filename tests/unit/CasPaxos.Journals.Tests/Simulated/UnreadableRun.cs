using CasPaxos.Logs;
using CasPaxos.Registers;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>
/// One seed. A serializer writes all numbers, but cannot read the odd ones. A typed register must keep its last even
/// number, and a new replica of a state machine must find the sum of all commands.
/// </summary>
internal sealed class UnreadableRun
{
    private readonly SimulationRandom _random;
    private readonly Process _process;
    private int _refusals;

    private UnreadableRun(long seed)
    {
        var events = new EventQueue();
        _random = new SimulationRandom(seed);
        _process = new Process(events, new RegisterStore(events, _random), _random);
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Refusals) Run(long seed)
    {
        var run = new UnreadableRun(seed);
        return (run._process.Threads.Play(run.PlayAsync), run._refusals);
    }

    private static async Task<bool> ReadsAsync(int expected, Func<Task<int>> read)
    {
        try
        {
            return await read() == expected;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private async Task<string?> PlayAsync() => await WriteRegisterAsync() ?? await RunMachineAsync();

    private async Task<string?> WriteRegisterAsync()
    {
        var register = new Register<int>(_process, new RegisterKey("number"), new EvenNumbers());
        for (var (step, kept) = (0, 0); step < 20; step++)
        {
            var number = _random.Between(1, 100);
            try
            {
                await (_random.Chance(0.5) ? register.WriteAsync(number) : (Task)register.UpdateAsync(_ => number));
                kept = number;
            }
            catch (FormatException)
            {
                _refusals++;
            }

            if (!await ReadsAsync(kept, async () => (await register.ReadAsync()).Value))
            {
                return "the register has lost its value";
            }
        }

        return null;
    }

    private async Task<string?> RunMachineAsync()
    {
        var (machine, sum) = (OpenMachine(), 0);
        for (var step = 0; step < 20; step++)
        {
            var number = _random.Between(1, 100);
            await machine.ExecuteAsync(number);
            sum += number;
            await _process.PauseAsync(secondsMax: 0.2);
        }

        return await ReadsAsync(sum, () => OpenMachine().ReadAsync()) ? null : "no new replica can start";
    }

    private ReplicatedStateMachine<int, int> OpenMachine() => new(
        _process.OpenLog("sum"),
        static () => 0,
        static (sum, number) => sum + number,
        new() { SnapshotEvery = _random.Between(1, 5), StateSerializer = new EvenNumbers() });

    private sealed class EvenNumbers : IRegisterSerializer<int>
    {
        public ReadOnlyMemory<byte> Serialize(int value) => BitConverter.GetBytes(value);

        public int Deserialize(ReadOnlyMemory<byte> bytes) =>
            BitConverter.ToInt32(bytes.Span) is var value && int.IsEvenInteger(value)
                ? value
                : throw new FormatException($"{value} is odd.");
    }
}
