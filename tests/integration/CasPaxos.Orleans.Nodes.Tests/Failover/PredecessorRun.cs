using System.Net;
using CasPaxos.Orleans.Failover;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Simulation;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>
/// A silo repeats an eviction on the shipped table. Before any of its reads and writes, another silo may join, evict
/// the suspect, or evict this silo.
/// </summary>
internal sealed class PredecessorRun : DelegatingRegisterClient
{
    private static readonly SiloAddress Self = SiloAddress.New(IPAddress.Loopback, 11_111, 5);

    private readonly SimulationRandom _random;
    private readonly CasPaxosMembershipTable _own;
    private readonly CasPaxosMembershipTable _rivals;
    private readonly SiloAddress _suspect;
    private readonly bool _guardRefuses;
    private readonly HashSet<SiloAddress> _dead = [];
    private string? _violation;
    private int _changes;
    private int _attempts;

    private PredecessorRun(long seed)
        : base(new RegisterClient(Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]), [new MemoryAcceptor()]))
    {
        _random = new(seed);
        (_own, _rivals, _guardRefuses) = (TableOn(this), TableOn(Inner), _random.Chance(0.2));
        _suspect = SiloAddress.New(
            IPAddress.Loopback, _random.Chance(0.8) ? 11_111 : 22_222, generation: _random.Chance(0.8) ? 1 : 9);
    }

    private bool IsPredecessor => _suspect is { Endpoint.Port: 11_111, Generation: 1 };

    public static (string? Violation, int Attempts) Run(long seed) =>
        Task.Run(new PredecessorRun(seed).RunAsync).GetAwaiter().GetResult();

    public override async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        if (_changes < 8 && _random.Chance(0.3))
        {
            await (_random.Chance(0.8) ? JoinAsync(NewAddress()) : KillAsync(_random.Chance(0.5) ? Self : _suspect));
        }

        return await Inner.ExecuteAsync(key, operation, timeout, cancellationToken);
    }

    private static CasPaxosMembershipTable TableOn(IRegisterClient registers) =>
        new(registers, new ClusterOptions(), TimeSpan.FromMinutes(2), NullLogger.Instance);

    private static Eviction Declare(MembershipTableData read) => Eviction.Declare(
        read.Members[0].Item1, read.Members[0].Item2, read.Version, EvictionCause.Request, Self, DateTime.UnixEpoch);

    private async Task<(string? Violation, int Attempts)> RunAsync()
    {
        await JoinAsync(_suspect);
        await JoinAsync(Self);
        var lost = Declare(await _rivals.ReadRowAsync(_suspect));
        await JoinAsync(NewAddress());

        await PredecessorEviction.RepeatAsync(_own, Self, lost, GuardAsync, default);

        Forbid(IsPredecessor && !_guardRefuses && _dead.Count == 0, "The predecessor has stayed");
        return (_violation, _attempts);
    }

    private async Task<bool> GuardAsync(Eviction eviction, CancellationToken stop)
    {
        Forbid(++_attempts > _changes, "An eviction is repeated although the table has not changed");
        if (_violation is not null)
        {
            return true;
        }

        if (_guardRefuses || !await _own.WriteRowAsync(eviction.Entry, eviction.ETag, eviction.Version, stop))
        {
            return false;
        }

        Forbid(!IsPredecessor, "A silo that is no predecessor was evicted on stale evidence");
        Forbid(_dead.Contains(Self), "A dead silo has evicted another one");
        Forbid(!_dead.Add(_suspect), "A dead silo was evicted again");
        return true;
    }

    private SiloAddress NewAddress() => SiloAddress.New(IPAddress.Loopback, 30_000 + _changes, 1);

    private async Task JoinAsync(SiloAddress silo)
    {
        var entry = new MembershipEntry
        {
            SiloAddress = silo, Status = SiloStatus.Active, HostName = "host", SiloName = "silo", SuspectTimes = [],
        };
        var read = await _rivals.ReadRowAsync(silo);
        Forbid(!await _rivals.InsertRowAsync(entry, read.Version.Next()), "A rival has lost");
        _changes++;
    }

    private async Task KillAsync(SiloAddress silo)
    {
        if (_dead.Add(silo))
        {
            var death = Declare(await _rivals.ReadRowAsync(silo));
            Forbid(!await _rivals.WriteRowAsync(death.Entry, death.ETag, death.Version, default), "A rival has lost");
            _changes++;
        }
    }

    private void Forbid(bool happens, string what) => _violation ??= happens ? what : null;
}
