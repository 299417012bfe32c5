using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Transactions;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>What the caller of a transfer was told.</summary>
internal enum Told
{
    Acknowledged,
    Aborted,
    InDoubt,
}

/// <summary>
/// Some accounts, the transfers between them, and their judge. A letter names a grain's main state, and its capital the
/// spare state of the same grain. The account <c>k</c> is an <c>ITransactionCommitter</c>.
/// </summary>
internal abstract class Scene
{
    /// <summary>
    /// Begins the message about a transfer that is in only some accounts, or not as its caller was told.
    /// </summary>
    public const string Wrong = "Wrong transfer";

    /// <summary>Begins the message about an account or a transfer that does not answer.</summary>
    public const string Hangs = "No answer";

    /// <summary>
    /// Orleans has no option for it, and it would make each lock last 10 s, whatever the options say.
    /// </summary>
    private static readonly PropertyInfo LockTimeoutMin =
        typeof(TransactionInfo).GetProperty("Timeout", BindingFlags.NonPublic | BindingFlags.Instance)!;

    private readonly string _name;
    private readonly ConcurrentDictionary<Guid, int> _numbers = new();
    private readonly ConcurrentDictionary<int, (string Writes, string Reads, Task<Told> Told)> _transfers = new();

    protected Scene(Bank bank) => (Bank, _name) = (bank, bank.Add(this));

    /// <summary>The numbers that the committer has booked.</summary>
    public ConcurrentQueue<int> Outside { get; } = [];

    public ConcurrentQueue<IGrainContext> Activations { get; } = [];

    protected Bank Bank { get; }

    /// <summary>The silo that reads the accounts.</summary>
    protected int Reader { get; set; }

    protected Type GrainClass { get; init; } = typeof(PlainBookGrain);

    protected IEnumerable<char> Accounts =>
        _transfers.Values.SelectMany(static one => one.Writes + one.Reads).Distinct().Order();

    /// <summary>Lets a step wait. False fails it.</summary>
    public abstract Task<bool> PassAsync(string step);

    public virtual void Notice(string happening)
    {
    }

    public int NumberOf(Guid? transaction) => _numbers.GetValueOrDefault(transaction ?? Guid.Empty);

    public IBookGrain Grain(char account, int silo = 0) =>
        Bank.Silos[silo].GetRequiredService<IGrainFactory>().GetGrain<IBookGrain>(
            $"_{_name}_{char.ToLowerInvariant(account)}_",
            (account == 'k' ? typeof(CommitterGrain) : GrainClass).FullName);

    /// <summary>Books a number in some accounts, and reads others. The first one coordinates.</summary>
    /// <param name="time">The timestamp, as behind a fast clock. The transfer then gets an agent of its own.</param>
    public Task<Told> TransferAsync(int number, string writes, string reads = "", int silo = 0, DateTime? time = null)
    {
        var client = time is null
            ? Bank.Silos[silo].GetRequiredService<ITransactionClient>()
            : Another<ITransactionClient>(Another<ITransactionAgent>());
        var told = TellAsync(client.RunTransaction(TransactionOption.Create, async () =>
        {
            var transaction = TransactionContext.GetRequiredTransactionInfo();
            _numbers[transaction.TransactionId] = number;
            LockTimeoutMin.SetValue(transaction, TimeSpan.Zero);
            foreach (var account in writes)
            {
                await Grain(account, silo).BookAsync(StateOf(account), number);
            }

            foreach (var account in reads)
            {
                await Grain(account, silo).ReadAsync(StateOf(account));
            }

            transaction.TimeStamp = time ?? transaction.TimeStamp;
        }));
        _transfers[number] = (writes, reads, told);
        return told;

        T Another<T>(params object[] with)
            where T : notnull => (T)ActivatorUtilities.CreateInstance(
                Bank.Silos[silo], Bank.Silos[silo].GetRequiredService<T>().GetType(), with);
    }

    /// <summary>Tries until the account answers. It must show each transfer that was acknowledged before.</summary>
    public async Task<int[]> ReadAsync(char account)
    {
        var acknowledged = _transfers.Where(one => one.Value.Writes.Contains(account, StringComparison.Ordinal)
                && one.Value.Told is { IsCompletedSuccessfully: true, Result: Told.Acknowledged })
            .Select(static one => one.Key).ToList();
        using var limit = new CancellationTokenSource(Bank.Patience);
        while (!limit.IsCancellationRequested)
        {
            int[] numbers = [];
            var read = Bank.Silos[Reader].GetRequiredService<ITransactionClient>().RunTransaction(
                TransactionOption.Create,
                async () => { numbers = await Grain(account, Reader).ReadAsync(StateOf(account)); })
                .WaitAsync(limit.Token);
            await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (read.IsCompletedSuccessfully)
            {
                return acknowledged.Except(numbers).ToList() is [var missing, ..]
                    ? throw new InvalidOperationException($"{Wrong} {missing}: acknowledged, but not in '{account}'.")
                    : numbers;
            }

            await Task.Delay(50);
        }

        throw new InvalidOperationException($"{Hangs} from account {account}.");
    }

    /// <summary>
    /// Requires that each transfer is once in all of its accounts or in none, as told, and in one order.
    /// </summary>
    protected async Task<List<(int Number, Told Told, bool IsApplied)>> JudgeAsync()
    {
        await Task.WhenAll(_transfers.Values.Select(static one => one.Told));
        var books = await ReadAllAsync();
        var verdicts = new List<(int, Told, bool)>();
        foreach (var (number, (writes, _, telling)) in _transfers.OrderBy(static one => one.Key))
        {
            var told = await telling;
            var found = string.Concat(
                books.SelectMany(book => book.Value.Where(one => one == number).Select(_ => book.Key)));
            var all = string.Concat(writes.Order());
            if (!(found == all && (told != Told.Aborted || all == "")) && !(found == "" && told != Told.Acknowledged))
            {
                throw new InvalidOperationException($"{Wrong} {number} to '{writes}': {told}, and found in '{found}'.");
            }

            verdicts.Add((number, told, found != ""));
        }

        foreach (var (one, other) in books.SelectMany(_ => books, static (one, other) => (one, other)))
        {
            if (!one.Value.Intersect(other.Value).SequenceEqual(other.Value.Intersect(one.Value)))
            {
                throw new InvalidOperationException($"{Wrong}s: {one.Key} and {other.Key} differ in their order.");
            }
        }

        return verdicts;
    }

    private static string StateOf(char account) => char.IsUpper(account) ? Bank.Spare : Bank.Main;

    /// <summary>A transfer in doubt may commit between the reads of two accounts, so two rounds must agree.</summary>
    private async Task<SortedDictionary<char, int[]>> ReadAllAsync()
    {
        var books = new SortedDictionary<char, int[]>();
        for (var hasChanged = true; hasChanged;)
        {
            hasChanged = false;
            foreach (var account in Accounts)
            {
                var numbers = await ReadAsync(account);
                hasChanged |= books.GetValueOrDefault(account)?.SequenceEqual(numbers) != true;
                books[account] = numbers;
            }
        }

        return books;
    }

    private async Task<Told> TellAsync(Task transaction)
    {
        try
        {
            await transaction.WaitAsync(Bank.Patience);
            return Told.Acknowledged;
        }
        catch (OrleansTransactionException failure)
        {
            return failure is OrleansTransactionAbortedException ? Told.Aborted : Told.InDoubt;
        }
        catch (Exception) when (transaction.IsFaulted || transaction.IsCanceled)
        {
            // Orleans passes on the error of a failed Abort. For a message that has expired, it is a cancellation.
            return Told.Aborted;
        }
        catch (TimeoutException)
        {
            throw new InvalidOperationException($"{Hangs} to a transfer.");
        }
    }
}
