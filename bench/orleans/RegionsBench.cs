using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Bench;

/// <summary>
/// Repeats the experiment of the paper's section 3.2 with simulated delays. Each of three regions has one copy, and one
/// client that reads, modifies and writes a key of its own.
/// </summary>
internal static class RegionsBench
{
    /// <summary>
    /// The delay of all that a region sends. The sums of two are the paper's round trips: 21.8, 169 and 189.2 ms.
    /// </summary>
    private static readonly (string Name, TimeSpan Delay)[] Regions =
    [
        ("West US 2", TimeSpan.FromMilliseconds(0.8)),
        ("West Central US", TimeSpan.FromMilliseconds(21.0)),
        ("Southeast Asia", TimeSpan.FromMilliseconds(168.2)),
    ];

    public static async Task RunAsync(TimeSpan duration, Report report)
    {
        await using var stores = await EmbeddedStores.CreateAsync(Path.GetTempPath(), Regions.Length);
        var ours = await MeasureAsync(duration, here =>
        {
            var acceptors = stores.Acceptors.Select((acceptor, there) => new DistantAcceptor(
                acceptor, here == there ? TimeSpan.Zero : Regions[here].Delay + Regions[there].Delay));
            return new RegisterSubject("registers", new RegisterClient(stores.Configuration, [.. acceptors]));
        });

        var theirs = new List<(string Name, Measurement[] Loads)>();
        await using var etcd = await EtcdCluster.TryStartAsync([.. Regions.Select(region => region.Delay)]);
        for (var leader = 0; etcd is not null && leader < Regions.Length; leader++)
        {
            await etcd.MoveLeaderAsync(leader);
            var loads = await MeasureAsync(duration, here => new EtcdSubject(etcd, here));
            theirs.Add(($"{etcd.Name}, leader in {Regions[leader].Name}", loads));
        }

        foreach (var (here, region) in Regions.Index())
        {
            report.Add(
                $"read-modify-write in {region.Name}",
                1,
                "registers",
                ours[here],
                [.. theirs.Select(peer => (peer.Name, peer.Loads[here]))]);
        }
    }

    private static Task<Measurement[]> MeasureAsync(TimeSpan duration, Func<int, ISubject> connect) =>
        Task.WhenAll(Regions.Select(async (_, here) =>
        {
            await using var subject = connect(here);
            await subject.WriteAsync(here, Operations.Value(Random.Shared));
            return await Measurement.OfAsync(
                1, duration, (_, random) => subject.ChangeAsync(here, Operations.Value(random)));
        }));

    private sealed class DistantAcceptor(IAcceptor acceptor, TimeSpan roundTrip) : IAcceptor
    {
        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            await Task.Delay(roundTrip / 2, cancellationToken);
            var replies = await acceptor.AskAsync(batch, cancellationToken);
            await Task.Delay(roundTrip / 2, cancellationToken);
            return replies;
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            acceptor.ScanAsync(request, cancellationToken);

        public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
            acceptor.ConfigureAsync(configuration, cancellationToken);
    }
}
