using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;

namespace CasPaxos.AdoNet;

/// <summary>The tables of a replica, for a salvage. No other replica confirms them, and nothing is written.</summary>
internal sealed class SurvivingTables(ReplicaSession session, string address, StoredIdentity identity) : ISurvivingStore
{
    public StoredIdentity Identity => identity;

    public IReadOnlyList<Guid> Formers { get; private init; } = [];

    public long RowsEstimate => session.Server.RowsEstimate;

    /// <exception cref="ClusterException">The database cannot be read, or holds no replica.</exception>
    public static async Task<ISurvivingStore> OpenAsync(
        AdoNetDatabase database, AdoNetLimits limits, CancellationToken cancellationToken)
    {
        ReplicaSession? session = null;
        try
        {
            session = await ReplicaSession.OpenAsync(database, limits.ConnectTimeout, cancellationToken);
            var head = await session.Tables.FindHeadAsync();
            var found = HeadGuard.IdentityOf(head, session.Server)
                ?? throw new InvalidDataException("it holds no replica.");
            return new SurvivingTables(session, database.Address, found) { Formers = head!.State.Claim?.Formers ?? [] };
        }
        catch (Exception failure) when (AdoNetFailures.IsStorageTrouble(failure))
        {
            await (session?.DisposeAsync() ?? ValueTask.CompletedTask);
            cancellationToken.ThrowIfCancellationRequested();
            throw Unreadable(database.Address, failure);
        }
    }

    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        try
        {
            var (read, isComplete) = await TablePages.ReadAsync(session.Tables, request with { WithValues = true });
            return TablePages.ToPage(read, isComplete);
        }
        catch (Exception failure) when (AdoNetFailures.IsStorageTrouble(failure))
        {
            throw Unreadable(address, failure);
        }
    }

    public ValueTask DisposeAsync() => session.DisposeAsync();

    private static ClusterException Unreadable(string address, Exception failure) =>
        new($"The database cannot be read. {AdoNetFailures.Describe(address, failure, false).Message}");
}
