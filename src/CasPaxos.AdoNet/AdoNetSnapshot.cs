using CasPaxos.Cuts;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Databases;

namespace CasPaxos.AdoNet;

/// <summary>
/// A snapshot of a replica (rules 31 and 33). The hold is a note in the head, for which writers wait, and no lock. So a
/// backup that freezes stops nobody for longer than its limit. Meanwhile a connection of the snapshot's own begins a
/// transaction. Safe for concurrent use.
/// </summary>
#pragma warning disable CA2213 // The semaphore has no handle, and late callers still use it.
internal sealed class AdoNetSnapshot(AdoNetAcceptor acceptor, ReplicaSession reader, string place, long epoch)
    : IDatabaseSnapshot
{
    private readonly SemaphoreSlim _turn = new(1);
    private readonly Hold _hold = new(epoch);
    private Head? _held;
    private bool _isClosed;
    private string _end = $"{place}: its snapshot has ended.";

    public static async Task<IStoreSnapshot> OpenAsync(
        AdoNetAcceptor acceptor, SessionPool pool, string place, long epoch)
    {
        var read = await acceptor.UseTablesAsync(static (_, tables) => tables.ReadAsync([]), CancellationToken.None);
        return new Hold(epoch).FindRefusal(read.Head.State.Store) is { } refusal
            ? throw new AcceptorUnavailableException($"{place}: {refusal}", mayHaveTakenEffect: false)
            : new AdoNetSnapshot(acceptor, await pool.TakeAsync(CancellationToken.None), place, epoch);
    }

    public Task HoldAsync(TimeSpan limit) => RunAsync(async () =>
    {
        if (_held is not null || _hold.IsEnded)
        {
            throw Refuse("it has had this hold before.");
        }

        (_, _held) = await acceptor.UseTablesAsync(
            (replica, tables) => replica.ChangeAsync(tables, head => head.State with { Hold = limit }),
            CancellationToken.None);

        // The first read fixes the moment of the transaction.
        await reader.BeginSnapshotAsync();
        var head = (await reader.Tables.ReadAsync([])).Head;
        var refusal = head.Generation == _held.Generation
            ? _hold.Begin(head.State.Store)
            : "its hold was over before its snapshot began.";
        return refusal is null ? true : throw Refuse(refusal);
    });

    public async Task<bool> ReleaseAsync()
    {
        try
        {
            return await RunAsync(async () =>
            {
                if (_hold.StopsChanges && !await EndHoldAsync())
                {
                    _hold.Expire();
                }
                else if (_hold.IsKept)
                {
                    await reader.Tables.ReadAsync([]); // The server ends a session that stays silent.
                }

                return _hold.Release();
            });
        }
        catch (AcceptorUnavailableException)
        {
            return false;
        }
    }

    public Task<CutPage> ReadAsync(RegisterKey? after, int limit) => RunAsync(async () =>
    {
        RequireKept();
        var (read, isComplete) = await TablePages.ReadAsync(
            reader.Tables, new ScanRequest(epoch, Prefix: "", after, limit) { WithValues = true });
        return new CutPage(RowsOf(read), isComplete);
    });

    public Task<IReadOnlyList<CutRow>> ReadKeysAsync(IReadOnlyList<RegisterKey> keys) => RunAsync(async () =>
    {
        RequireKept();
        var (read, count) = await TablePages.ReadKeysAsync(reader.Tables, keys);
        var found = RowsOf(read).ToDictionary(static row => row.Key);
        IReadOnlyList<CutRow> rows =
            [.. keys.Take(count).Select(key => found.GetValueOrDefault(key, new(key, Ballot.Zero, default)))];
        return rows;
    });

    public void Dispose() => Detached.Run(EndAsync).IgnoreFailure();

    private void RequireKept()
    {
        if (!_hold.IsKept)
        {
            throw new AcceptorUnavailableException(_end, mayHaveTakenEffect: false);
        }
    }

    private List<CutRow> RowsOf(TableRows read) => read.Head.Generation == _held!.Generation
        ? [.. read.Rows.Select(static one => new CutRow(one.Key, one.Row.Accepted, one.Row.Value))]
        : throw Refuse("the transaction of its snapshot was lost, for example by a proxy.");

    private Task<bool> EndAsync() => RunAsync(async () =>
    {
        if (_hold.StopsChanges)
        {
            await EndHoldAsync(); // Writers need not wait for the rest of its time.
        }

        _hold.End();
        return true;
    });

    private Task<bool> EndHoldAsync() =>
        acceptor.UseTablesAsync((replica, tables) => replica.ReleaseAsync(tables, _held!), CancellationToken.None);

    /// <summary>Runs one step at a time. A failure ends the snapshot, which then closes its connection.</summary>
    private async Task<T> RunAsync<T>(Func<Task<T>> step)
    {
        await _turn.WaitAsync();
        try
        {
            return await step();
        }
        catch (Exception failure)
        {
            _hold.End();
            if (!AdoNetFailures.IsStorageTrouble(failure))
            {
                throw;
            }

            var described = AdoNetFailures.Describe(place, failure, mayHaveTakenEffect: false);
            _end = $"{described.Message} Its snapshot has ended.";
            throw described;
        }
        finally
        {
            if (_hold.IsEnded && !_isClosed)
            {
                _isClosed = true;
                await reader.DisposeAsync();
            }

            _turn.Release();
        }
    }

    private AcceptorUnavailableException Refuse(string reason) => new($"{place}: {reason}", mayHaveTakenEffect: false);
}
