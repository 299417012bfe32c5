using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Orleans.Chaos.Application;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Transactions;

namespace CasPaxos.Orleans.Chaos.Transfers;

/// <summary>
/// A few accounts, and the overlapping transfers between them. New accounts keep the states small, and let the load go
/// on while a fault blocks others.
/// </summary>
internal sealed class Branch(TransferLoad load, Bank bank, int index, int seed)
{
    private const int Size = 5;
    private const int Callers = 3;
    private const int TransfersEach = 40;

    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(20);

    private readonly long[] _accounts = [.. Enumerable.Range(index * Size, Size).Select(static one => (long)one)];

    /// <summary>For each account whose last call has failed: the calm time at which its failures began.</summary>
    private readonly ConcurrentDictionary<long, TimeSpan> _failing = new();

    public ConcurrentQueue<Transfer> Transfers { get; } = [];

    /// <summary>When a transaction last succeeded.</summary>
    public long Progress { get; private set; } = Stopwatch.GetTimestamp();

    /// <summary>False if the last audit has given up.</summary>
    public bool IsJudged { get; private set; }

    public async Task RunAsync(CancellationToken stop)
    {
        await Task.WhenAll(Enumerable.Range(0, Callers)
            .Select(caller => CallAsync(new Random(unchecked((seed * 1_000_003) + (index * Callers) + caller)), stop)));
        await AuditAsync();
    }

    /// <summary>Tries until one transaction has read all accounts, or until one of them counts as hanging.</summary>
    public async Task AuditAsync()
    {
        IsJudged = false;
        do
        {
            var began = Stopwatch.GetTimestamp();
            List<long[]> books = [];
            if (await TryAsync(_accounts, async () => books = await ClerkOf(isGuest: false).AuditAsync(_accounts))
                is null)
            {
                load.NoteWrong(TransferJudge.Judge(
                    Transfers, _accounts.Zip(books).ToDictionary(), [.. load.Rollbacks], began));
                IsJudged = true;
                return;
            }
        }
        while (bank.Calm - _failing.Values.Min() <= TransferLoad.HangLimit);

        load.NoteWait(_failing.MinBy(static one => one.Value).Key, bank.Calm - _failing.Values.Min());
        _failing.Clear();
    }

    private async Task CallAsync(Random random, CancellationToken stop)
    {
        var opened = Stopwatch.GetTimestamp();
        for (var left = TransfersEach; left > 0 && !stop.IsCancellationRequested; left--)
        {
            var isGuest = load.UsesGuest && random.Next(8) == 0;
            var other = _accounts[random.Next(Size)];
            if (load.Deactivates && random.Next(40) == 0)
            {
                BookOf(other, isGuest).LeaveAsync().Ignore();
            }

            if (random.Next(20) == 0)
            {
                await TryAsync([other], BookOf(other, isGuest).ReadAsync);
            }

            // All transfers lock their accounts in one order. A deadlock would last until a timeout.
            long[] accounts = [.. _accounts.OrderBy(_ => random.Next()).Take(random.Next(2, 5)).Order()];
            var (number, began) = (load.NextNumber(), Stopwatch.GetTimestamp());
            var failure = await TryAsync(accounts, () => TransferAsync(random.Next(5), number, accounts, isGuest));
            var told = failure switch
            {
                null => Told.Acknowledged,
                OrleansTransactionAbortedException => Told.Aborted,
                _ => Told.InDoubt,
            };
            Transfers.Enqueue(new(number, accounts, began, Stopwatch.GetTimestamp(), told, CauseOf(failure)));
            load.Note(told);
            if (Stopwatch.GetElapsedTime(opened) > AgeMax)
            {
                return;
            }
        }
    }

    /// <summary>Where Orleans cannot serialize an exception, only its message names that one.</summary>
    private static string? CauseOf(Exception? failure) => failure switch
    {
        null => null,
        CodecNotFoundException => failure.Message,
        _ => $"{failure.GetType().Name} {failure.InnerException?.GetType().Name}".TrimEnd(),
    };

    /// <summary>The transaction begins in the client, in its first account, or in a grain without state.</summary>
    private Task TransferAsync(int form, long number, long[] accounts, bool isGuest) => form switch
    {
        0 => bank.ClientOf(isGuest).GetRequiredService<ITransactionClient>().RunTransaction(
            TransactionOption.Create, () => Books.BookAsync(GrainsOf(isGuest), number, accounts)),
        1 or 2 => BookOf(accounts[0], isGuest).TransferAsync(number, accounts),
        _ => ClerkOf(isGuest).TransferAsync(number, accounts),
    };

    /// <summary>Returns the failure, and measures how long each account goes without a success.</summary>
    private async Task<Exception?> TryAsync(long[] accounts, Func<Task> transaction)
    {
        var began = bank.Calm;
        try
        {
            await transaction();
            Progress = Stopwatch.GetTimestamp();
            foreach (var account in accounts)
            {
                load.NoteWait(account, bank.Calm - (_failing.TryRemove(account, out var since) ? since : began));
            }

            return null;
        }
        catch (Exception failure)
        {
            Array.ForEach(accounts, account => _failing.TryAdd(account, began));
            await Task.Delay(200);
            return failure;
        }
    }

    private IGrainFactory GrainsOf(bool isGuest) => bank.ClientOf(isGuest).GetRequiredService<IGrainFactory>();

    private IBookGrain BookOf(long account, bool isGuest) => GrainsOf(isGuest).GetGrain<IBookGrain>(account);

    private IClerkGrain ClerkOf(bool isGuest) => GrainsOf(isGuest).GetGrain<IClerkGrain>(index % 32);
}
