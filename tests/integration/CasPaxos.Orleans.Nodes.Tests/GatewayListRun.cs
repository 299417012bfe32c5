using CasPaxos.Acceptors;
using CasPaxos.Orleans.Direct;
using CasPaxos.Records;
using CasPaxos.Registers.Slots;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>
/// Writes reach some of the databases, and a client reads while others are down or damaged. Its settings also name a
/// former member. Each list has its ballot as its version.
/// </summary>
internal static class GatewayListRun
{
    private static readonly RegisterKey Key = new("membership/s/c");

    public static (string? Violation, int Unchosen) Run(long seed)
    {
        var random = new SimulationRandom(seed);
        Guid[] ids = [.. Enumerable.Range(0, random.Pick(1, 3, 4, 5)).Select(_ => random.NextGuid())];
        var configuration = Configuration.Majority(random.NextGuid(), epoch: 2, ids);
        var members = ids.Select(id => new Database(configuration, id)).ToList();
        var gone = random.NextGuid();
        var former = new Database(Configuration.Majority(configuration.ClusterId, epoch: 1, [gone]), gone);
        former.Accept(1000, isDamaged: false);
        using var reader = new MembershipReader(
            new CasPaxosClusteringOptions(),
            Key,
            new NoServices(),
            [.. members.Append(former).Select(static (one, place) => new ReadOnlyReplica($"db{place}", one, Key))]);
        var chosen = 0L;
        var unchosen = 0;
        former.IsDown = true; // Alone, it would pass for the cluster.
        Read(reader);
        for (var version = 1; version <= 30; version++)
        {
            var reached = members.FindAll(_ => random.Chance(0.5));
            reached.ForEach(one => one.Accept(version, isDamaged: random.Chance(0.1)));
            chosen = 2 * reached.Count > members.Count ? version : chosen;
            members.ForEach(one => one.IsDown = random.Chance(0.25));
            former.IsDown = members.TrueForAll(static one => one.IsDown);
            var hasQuorum = 2 * members.Count(static one => !one.IsDown && !one.IsDamaged) > members.Count;
            var read = Read(reader);
            if (read is null ? hasQuorum : read < chosen || read > version)
            {
                return ($"The client has read version {read}, while {chosen} of {version} is chosen.", unchosen);
            }

            unchosen += read > chosen ? 1 : 0;
        }

        return (null, unchosen);
    }

    private static long? Read(MembershipReader reader)
    {
        try
        {
            return reader.ReadAsync(TimeSpan.Zero, default).GetAwaiter().GetResult().ETag.Version;
        }
        catch (RegisterGrainUnavailableException)
        {
            return null;
        }
    }

    private sealed class Database(Configuration configuration, Guid incarnation) : IMembershipReader
    {
        private AcceptorRow? _row;

        public bool IsDown { get; set; }

        public bool IsDamaged { get; private set; }

        /// <summary>Damage changes the version, and leaves the checksum.</summary>
        public void Accept(long version, bool isDamaged)
        {
            var ballot = new Ballot(version, new(incarnation));
            var record = RegisterRecord.None with { Version = isDamaged ? 1000 : version, IsTombstone = false };
            var value = RecordCodec.Encode(record).Bytes;
            new ValueChecksum(Key).Write(value.Span, isDamaged ? Ballot.Zero : ballot);
            _row = new(ballot, ballot, value);
            IsDamaged = isDamaged;
        }

        public Task<(SlotFacts Facts, AcceptorRow? Row)> ReadAsync(RegisterKey key, CancellationToken stop)
        {
            var facts = new SlotFacts(0, "Replica 0");
            var identity = new StoredIdentity
            {
                Complete = true,
                ClusterId = configuration.ClusterId,
                Incarnation = incarnation,
                Configuration = configuration,
            };
            return Task.FromResult(
                IsDown ? (facts with { Problem = "It is down." }, null) : (facts with { Identity = identity }, _row));
        }

        public void Dispose() => IsDown = true;
    }

    private sealed class NoServices : IServiceProvider
    {
        public object? GetService(Type serviceType) => null;
    }
}
