using System.Data.Common;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Rejoining;
using CasPaxos.Registers.Slots;

namespace CasPaxos.AdoNet;

/// <summary>A slot in a MariaDB, MySQL or SQL Server database. The init creates its incarnation.</summary>
/// <param name="database">How to connect.</param>
/// <param name="slot">The slot's number, or the position of the database in the application's list.</param>
/// <param name="limits">Limits.</param>
internal sealed class AdoNetSlotStore(AdoNetDatabase database, int slot, AdoNetLimits limits)
    : IRefillableStore, IRejoinableStore, IChangeLogStore
{
    private const string HowToClear = "drop the tables caspaxos_head, caspaxos_register and caspaxos_mark";

    private const string RefillRights =
        "A refill needs a login with the rights ALTER, CREATE and DROP in the database, besides those of a silo.";

    /// <summary>Creating the tables and checking the server take dozens of commits.</summary>
    private static readonly TimeSpan CreationMax = TimeSpan.FromSeconds(60);

    private readonly OptimisticReplica _replica = new(TimeProvider.System, AdoNetAcceptor.NewGeneration);
    private Guid? _firstIncarnation;
    private volatile bool _hasRejoined;

    public string Address => database.Address;

    public Guid? Incarnation => null;

    private string Place => PlaceOf(slot);

    private AdoNetDatabase Database => database;

    /// <summary>The pool of the application may keep connections to a former primary. These are new ones.</summary>
    private AdoNetDatabase Fresh => database.WithoutBorrowing(mayFallBack: true);

    private AdoNetDatabase Current => _hasRejoined ? Fresh : database;

    private AdoNetLimits Limits => limits;

    /// <summary>
    /// Returns the store of a member at an address that is not in the application's list. It tries the logins of the
    /// stores in the list that are of the same product, and first that of the same address or slot.
    /// </summary>
    /// <returns>Null if no login is known.</returns>
    public static AdoNetSlotStore? Find(IReadOnlyList<ISlotStore> given, string address, int slot)
    {
        var known = given.OfType<AdoNetSlotStore>()
            .OrderBy(store => (store.Address == address, store == given.ElementAtOrDefault(slot))).ToList();
        var found = known.Aggregate(
            (AdoNetDatabase?)null, (fallback, store) => store.Database.At(address, fallback) ?? fallback);
        return found is null ? null : new(found, slot, known[^1].Limits);
    }

    public async Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken)
    {
        try
        {
            return (await RunAsync(ExamineAsync, limits.AnswerTimeout, cancellationToken)).Facts;
        }
        catch (Exception failure) when (IsTrouble(failure, cancellationToken))
        {
            return new(slot, Place)
            {
                HowToClear = HowToClear,
                Problem = AdoNetFailures.Describe(Place, failure, mayHaveTakenEffect: false).Message,
                IsRefusing =
                    failure is InvalidDataException || database.Dialect.IsRefusal(AdoNetDriver.NumberOf(failure)),
            };
        }
    }

    public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken) =>
        WriteAsync(session => CreateAsync(session, identity), cancellationToken);

    public Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken) => WriteAsync(
        session => _replica.ChangeAsync(session.Tables, head =>
            head.State.Store.Configuration?.IsSameAs(configuration) != true
                ? throw new ClusterException($"{Place}: the identity was written, but is another one now.")
            : head.State.IsComplete ? head.State
            : head.State with { IsComplete = true }),
        cancellationToken);

    /// <remarks>If it is interrupted in between, the database counts as empty, and the next command fills it.</remarks>
    public async Task RefillAsync(Guid former, StoredIdentity identity, CancellationToken cancellationToken)
    {
        await WriteAsync(session => FormerReplicas.SetAsideAsync(session, former), cancellationToken, RefillRights);
        try
        {
            await CreateAsync(identity, cancellationToken);
        }
        catch (AcceptorUnavailableException failure)
        {
            throw new ClusterException($"{failure.Message} {IRefillableStore.AlreadySetAside}", mayPass: true, failure);
        }
    }

    public Task DropFormerAsync(Configuration current, CancellationToken cancellationToken) =>
        WriteAsync(session => FormerReplicas.DropAsync(session, current), cancellationToken, RefillRights);

    /// <remarks>Without a start, the replica must ask the others before it serves.</remarks>
    public Task ConfirmPromotionAsync(Guid incarnation, CancellationToken cancellationToken) => WriteAsync(
        session => _replica.ChangeAsync(session.Tables, head => head.State.Store.Incarnation == incarnation
            ? head.State with
            {
                Lineage = session.Server.Lineage,
                Start = null,
                ProvedStart = session.Server.StartToProve,
            }
            : throw new ClusterException($"{Place} holds another replica now.")),
        cancellationToken);

    public Task ResetChangeLogAsync(Guid incarnation, bool isWanted, CancellationToken cancellationToken) => WriteAsync(
        session => MySqlChangeLog.ResetAsync(session, Place, incarnation, isWanted),
        cancellationToken,
        MySqlChangeLog.Rights);

    public OpenedSlot Open(Configuration configuration, int slot, SlotServers servers)
    {
        var identity = new ReplicaIdentity(configuration.ClusterId, slot, configuration.Incarnations[slot]);
        _hasRejoined |= identity.Incarnation != (_firstIncarnation ??= identity.Incarnation);
        var acceptor = new AdoNetAcceptor(Current, PlaceOf(slot), identity, limits, servers);
        return new OpenedSlot(acceptor, identity.Incarnation, CanList: true, acceptor.StatusAsync)
        {
            LacksTls = () => database.LacksTls,
        };
    }

    public IRejoinTables OpenForRejoin() => new AdoNetRejoin(new(Fresh, slot, limits));

    /// <summary>Prepares to read the membership, as a client does.</summary>
    public AdoNetMembershipReader OpenForClient() => new(database, limits, new SlotFacts(slot, Place));

    /// <summary>Opens the tables for a salvage, whether or not the replica may serve.</summary>
    /// <exception cref="ClusterException">The database cannot be read, or holds no replica.</exception>
    public Task<Registers.Maintenance.ISurvivingStore> OpenSurvivorAsync(CancellationToken cancellationToken) =>
        SurvivingTables.OpenAsync(database, limits, cancellationToken);

    private static bool IsTrouble(Exception failure, CancellationToken cancellationToken) =>
        AdoNetFailures.IsStorageTrouble(failure) && !cancellationToken.IsCancellationRequested;

    private string PlaceOf(int number) => $"Replica {number} at {Address}";

    /// <summary>Probes the database of a connection. The head is null if it has none.</summary>
    public async Task<(SlotFacts Facts, Head? Head)> ExamineAsync(ReplicaSession session)
    {
        var server = session.Server;
        var head = server.Tables == SqlServerState.TablesOfReplica ? await session.Tables.FindHeadAsync() : null;
        var problem = server.Problem
            ?? (head?.State.PutBack is { } why ? $"{why} {DatabaseFailures.HowToRefill}" : null);
        var facts = new SlotFacts(slot, Place)
        {
            HowToClear = HowToClear,
            Problem = problem is null ? null : $"{Place}: {problem}",
            ProblemMayPass = server.Unsuitable is null,
            ServerProblem = server.Problem,
            Caveat = server.Caveat,
            Server = server.Name,
            Store = $"{server.Name}, database {server.Database}",
            Identity = HeadGuard.IdentityOf(head, server),
            Opening = head is null ? null : AdoNetMarks.OpeningOf(head, server),
        };
        return (facts, head);
    }

    /// <summary>
    /// Writes a draft of the head, checks the server with it, and then turns it into the identity. Each step is
    /// conditional on the head, so of two concurrent calls one fails, and changes nothing that the other has finished.
    /// </summary>
    private async Task<bool> CreateAsync(ReplicaSession session, StoredIdentity identity)
    {
        if (session.Server.Tables < SqlServerState.TablesOfReplica)
        {
            await CreateTablesAsync(session);
        }

        var state = new HeadState(identity.ClusterId, new(identity.Incarnation, identity.Configuration))
        {
            IsComplete = identity.Complete,
            Lineage = session.Server.Lineage,
        };
        var draft = await BeginDraftAsync(session.Tables, state with { IsDraft = true });
        await using var second =
            await ReplicaSession.OpenAsync(database, limits.ConnectTimeout, CancellationToken.None);
        state = state with { ProvedStart = second.Server.StartToProve };
        var (problem, checkedHead) = await Conformance.CheckAsync(session, second, draft);
        return problem is null && await _replica.ReplaceAsync(session.Tables, checkedHead, state) is not null
            ? true
            : throw ((await session.Tables.FindHeadAsync())?.Generation != checkedHead.Generation
                ? Contested()
                : new ClusterException(
                    $"{Place} cannot hold a replica, because its server has failed a check: {problem} Nothing was " +
                    "stored. Connect directly to a supported server, without a proxy."));
    }

    private async Task CreateTablesAsync(ReplicaSession session)
    {
        try
        {
            await session.Sql.ExecuteAsync(database.Dialect.Schema);
        }
        catch (DbException failure) when (AdoNetDriver.NumberOf(failure) > 0)
        {
            throw new ClusterException(
                $"{Place}: its tables cannot be created: {DatabaseFailures.Causes(failure)}. Let the login create " +
                $"tables, or let an administrator run sql/{database.Dialect.Scheme}/schema.sql.");
        }
    }

    private async Task<Head> BeginDraftAsync(SqlTables tables, HeadState draft)
    {
        var found = await tables.FindHeadAsync();
        if (found is { State.IsDraft: true }) // An earlier call was interrupted.
        {
            return await _replica.ReplaceAsync(tables, found, draft) ?? throw Contested();
        }

        var head = new Head(AdoNetAcceptor.NewGeneration(), Mark: 1, draft);
        return found is null && await tables.AreEmptyAsync() && await tables.CreateHeadAsync(head)
            ? head
            : await tables.FindHeadAsync() is not null ? throw Contested() // The probe before this found none.
            : throw new ClusterException(
                $"{Place} has tables of a replica that are not empty. If nobody needs their data, {HowToClear}.");
    }

    private ClusterException Contested() =>
        new($"{Place}: another command has initialised it at the same time. Run only one.");

    /// <summary>Runs a step that changes nothing, on any server.</summary>
    /// <exception cref="AcceptorUnavailableException">It has failed.</exception>
    public async Task<T> ReadAsync<T>(Func<ReplicaSession, Task<T>> step, CancellationToken cancellationToken)
    {
        try
        {
            return await RunAsync(step, limits.AnswerTimeout, cancellationToken);
        }
        catch (Exception failure) when (IsTrouble(failure, cancellationToken))
        {
            throw AdoNetFailures.Describe(Place, failure, mayHaveTakenEffect: false);
        }
    }

    /// <param name="step">Changes the database.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <param name="rights">Says which rights the step needs, if they are more than those of a silo.</param>
    public async Task WriteAsync(
        Func<ReplicaSession, Task> step, CancellationToken cancellationToken, string? rights = null)
    {
        try
        {
            await RunAsync(StepAsync, CreationMax, cancellationToken);
        }
        catch (Exception failure) when (IsTrouble(failure, cancellationToken))
        {
            var trouble = AdoNetFailures.Describe(Place, failure, mayHaveTakenEffect: true);
            throw rights is not null && database.Dialect.IsRefusal(AdoNetDriver.NumberOf(failure))
                ? new AcceptorUnavailableException($"{trouble.Message} {rights}", mayHaveTakenEffect: false, failure)
                : trouble;
        }

        // An administrator's login can write to a read-only server, which would ruin a standby.
        async Task<bool> StepAsync(ReplicaSession session)
        {
            await (session.Server.Problem is { } problem
                ? throw new ClusterException($"{Place}: {problem}")
                : step(session));
            return true;
        }
    }

    /// <summary>Runs a step over a connection of its own.</summary>
    private async Task<T> RunAsync<T>(
        Func<ReplicaSession, Task<T>> step, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var session = await ReplicaSession.OpenAsync(Current, limits.ConnectTimeout, cancellationToken);
        var answer = UseAsync();
        answer.IgnoreFailure();
        return await answer.WaitAsync(timeout, cancellationToken);

        async Task<T> UseAsync()
        {
            await using (session)
            {
                return await step(session);
            }
        }
    }
}
