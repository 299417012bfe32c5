using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// Checks each new connection of a slot before it is used: whether the server's commits are durable, and whether the
/// database holds the expected acceptor (rule 5).
/// </summary>
/// <param name="place">The slot and its address, for messages.</param>
/// <param name="expected">The acceptor that the database must hold.</param>
/// <param name="options">Limits.</param>
/// <param name="servers">The known servers of the cluster's other slots.</param>
/// <param name="admitAsync">
/// Returns why the right database may not serve yet, or never again; null if it may serve.
/// </param>
internal sealed class PostgresSlotVerifier(
    string place,
    SlotIdentity expected,
    PostgresAcceptorOptions options,
    SlotServers servers,
    Func<NpgsqlConnection, Configuration?, CancellationToken, Task<string?>> admitAsync)
{
    private readonly Lock _gate = new();
    private readonly List<SlotServers> _servers = [servers];
    private string? _server;

    /// <summary>The other slots, which remember marks of this one.</summary>
    public IReadOnlyDictionary<Guid, ISlotWitness> Witnesses
    {
        get
        {
            lock (_gate)
            {
                // Several users of one slot have the same route to it.
                return _servers.SelectMany(seen => seen.Witnesses)
                    .Where(witness => witness.Key != expected.Incarnation)
                    .GroupBy(witness => witness.Key)
                    .ToDictionary(witness => witness.Key, witness => witness.First().Value);
            }
        }
    }

    /// <summary>Adds a user of the connections, with the servers that it knows.</summary>
    /// <returns>False if the open connections must be verified again.</returns>
    public bool Add(SlotServers more)
    {
        lock (_gate)
        {
            _servers.Add(more);
            return more.FindTwin(expected.Slot, _server) is null;
        }
    }

    /// <summary>Removes a user of the connections.</summary>
    public void Remove(SlotServers one)
    {
        lock (_gate)
        {
            _servers.Remove(one);
        }
    }

    /// <summary>Verifies a connection.</summary>
    /// <exception cref="AcceptorUnavailableException">
    /// The connection must not be used. The message says why.
    /// </exception>
    public async Task VerifyAsync(NpgsqlConnection connection)
    {
        // Npgsql passes no token to its initializer, so this wait has a timeout of its own.
        using var deadline = RunningTime.Limit(options.OpeningMax);
        string? problem;
        try
        {
            var server = await ServerFacts.ReadAsync(connection, deadline.Token);
            var database = server.Problem is null ? await DatabaseFacts.ReadAsync(connection, deadline.Token) : null;
            problem = server.Problem ?? FindProblem(database, expected) ?? FindTwin(server.Name)
                ?? await admitAsync(connection, FindNewest(database!.Identity.Configuration), deadline.Token);
        }
        catch (Exception failure) when (PostgresFailures.IsStorageTrouble(failure))
        {
            throw PostgresFailures.Describe(place, failure, sent: false);
        }

        if (problem is not null)
        {
            throw new AcceptorUnavailableException($"{place} refuses to serve: {problem}", mayHaveTakenEffect: false);
        }
    }

    /// <summary>Returns why a database is not the expected acceptor; null if it is.</summary>
    public static string? FindProblem(DatabaseFacts? database, SlotIdentity expected) =>
        StoredIdentity.FindProblem(database?.Identity, expected.ClusterId, expected.Incarnation);

    /// <summary>
    /// Returns the configuration by which a database is admitted. Its own one may name witnesses that have left. A
    /// database without one may be an old copy of a member, made before it joined.
    /// </summary>
    private Configuration? FindNewest(Configuration? stored)
    {
        lock (_gate)
        {
            return _servers.Select(seen => seen.Configuration).Append(stored).MaxBy(known => known?.Epoch);
        }
    }

    private string? FindTwin(string server)
    {
        lock (_gate)
        {
            _server = server;
            return _servers.Select(seen => seen.FindTwin(expected.Slot, server)).OfType<string>().FirstOrDefault();
        }
    }
}
