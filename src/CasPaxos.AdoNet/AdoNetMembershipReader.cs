using System.Data.Common;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;

namespace CasPaxos.AdoNet;

/// <summary>
/// Reads a register of the membership from one database, and needs no right to write. It uses the tables, or the view
/// of <c>client.sql</c> if the login may not select from them. Safe for concurrent use.
/// </summary>
internal sealed class AdoNetMembershipReader(AdoNetDatabase database, AdoNetLimits limits, SlotFacts facts)
    : IMembershipReader
{
    private ReplicaSession? _idle;
    private volatile bool _usesView;
    private volatile bool _isDisposed;

    public async Task<(SlotFacts Facts, AcceptorRow? Row)> ReadAsync(RegisterKey key, CancellationToken stop)
    {
        try
        {
            var session = Interlocked.Exchange(ref _idle, null)
                ?? await ReplicaSession.OpenAsync(database, limits.ConnectTimeout, stop);
            var answer = UseAsync(session, key);
            answer.IgnoreFailure();
            return await answer.WaitAsync(limits.AnswerTimeout, stop);
        }
        catch (Exception failure) when (AdoNetFailures.IsStorageTrouble(failure))
        {
            var problem = AdoNetFailures.Describe(facts.Place, failure, mayHaveTakenEffect: false).Message;
            var isRefusing = IsRefusal(failure);
            var advice = isRefusing ? $" A client needs the rights of sql/{database.Dialect.Scheme}/client.sql." : "";
            return (facts with { Problem = problem + advice, IsRefusing = isRefusing }, null);
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        Close(Interlocked.Exchange(ref _idle, null));
    }

    private static void Close(ReplicaSession? session) => session?.DisposeAsync().AsTask().IgnoreFailure();

    private bool IsRefusal(Exception failure) => database.Dialect.IsRefusal(AdoNetDriver.NumberOf(failure));

    private async Task<(SlotFacts, AcceptorRow?)> UseAsync(ReplicaSession session, RegisterKey key)
    {
        TableRows read;
        try
        {
            read = await SelectAsync(session.Tables, key);
        }
        catch
        {
            Close(session);
            throw;
        }

        // The application's pool gets its connection back at once.
        Close(database.IsBorrowed ? session : Interlocked.Exchange(ref _idle, session));
        if (_isDisposed)
        {
            Dispose();
        }

        var identity = HeadGuard.IdentityOf(read.Head, session.Server);
        return (facts with { Identity = identity }, read.Rows is [var stored] ? stored.Row : null);
    }

    private async Task<TableRows> SelectAsync(SqlTables tables, RegisterKey key)
    {
        try
        {
            return await (_usesView ? tables.ReadMembershipAsync(key) : tables.ReadAsync([key]));
        }
        catch (DbException failure) when (IsRefusal(failure))
        {
            _usesView = !_usesView;
            return await (_usesView ? tables.ReadMembershipAsync(key) : tables.ReadAsync([key]));
        }
    }
}
