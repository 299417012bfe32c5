using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;

namespace CasPaxos.Bench;

/// <summary>
/// Measures increments of one register through three Orleans clients. Clients that know all gateways agree on one silo.
/// If each knows only one gateway, three proposers compete.
/// </summary>
internal static class ContentionBench
{
    private const int Workers = 256;

    public static async Task RunAsync(bool inPostgres, TimeSpan duration, Report report)
    {
        await using var registers = await RegisterSubject.StartAsync(inPostgres);
        await Turns.WarmUpAsync([registers], Turns.WriteAsync);
        await using var together = await SiloClients.OfAllAsync(registers.Silos, 3);
        await using var apart = await SiloClients.OfEachAsync(registers.Silos, 0, 1, 2);

        async Task<Measurement> MeasureAsync(IReadOnlyList<IRegisterClient> clients, RegisterKey key)
        {
            var load = new Measurement(registers.Processes);
            await load.RunAsync(
                Workers, duration, (worker, _) => Operations.AppliedAsync(clients[worker % 3].IncrementAsync(key)));
            return load;
        }

        report.Add(
            "increment of one register",
            Workers,
            "clients know all gateways",
            await MeasureAsync(together.Registers, new RegisterKey("together")),
            ("each client knows one gateway", await MeasureAsync(apart.Registers, new RegisterKey("apart"))));
    }
}
