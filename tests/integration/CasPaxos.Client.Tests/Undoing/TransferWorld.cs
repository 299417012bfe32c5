using System.Text.Json;
using CasPaxos.Changes;
using CasPaxos.Orleans.Storage;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Client.Tests.Undoing;

/// <summary>
/// Accounts that book transfers by Orleans' protocol, one step at a time, with its records in JSON. The account
/// <c>x</c> may be in a storage that no backup covers.
/// </summary>
internal sealed class TransferWorld(RegisterStore store, SimulationRandom random, bool hasOutsider)
{
    private readonly Dictionary<string, (string Accounts, DateTime Time)> _open = [];
    private readonly Dictionary<string, int> _numbers = [];
    private byte[]? _outsider;

    public string Accounts { get; } = hasOutsider ? "abcdx" : "abcd";

    /// <summary>The transfers that have had a commit record, with their accounts.</summary>
    public Dictionary<int, string> Committed { get; } = [];

    public static RegisterKey KeyOf(char account) => new($"grains/bank/{TypeOf(account)}/{account}/book");

    public static Book Decode(ReadOnlyMemory<byte> value) =>
        JsonSerializer.Deserialize<Book>(GrainStateRecord.Parse(new("k"), value).Payload.Span)!;

    public Book Read(char account) =>
        account == 'x' ? (_outsider is null ? new() : Decode(_outsider))
        : store.Registers.GetValueOrDefault(KeyOf(account)) is { Exists: true } found ? Decode(found.Payload)
        : new();

    /// <summary>Returns the transfers of an account's commit records.</summary>
    public List<int> DecisionsOf(char account) =>
        [.. Read(account).Metadata.CommitRecords.Keys.Select(id => _numbers[id])];

    public void Stir(int steps)
    {
        for (var i = 0; i < steps; i++)
        {
            var (choice, open) = (random.Next(10), _open.Count == 0 ? null : random.Pick<string>([.. _open.Keys]));
            if (choice < 3)
            {
                var order = Accounts.OrderBy(_ => random.Next()).Take(random.Between(2, 3));
                Prepare(string.Concat(order));
            }
            else if (choice < 7 && open is not null)
            {
                _ = choice == 6 ? _open.Remove(open) : TryCommit(open);
            }
            else
            {
                Advance(random.Pick<char>(Accounts));
            }
        }
    }

    /// <summary>Aborts what is undecided, and lets all accounts finish the rest.</summary>
    public void Finish()
    {
        AbortUndecided();
        for (var round = 0; round < 20; round++)
        {
            Accounts.ToList().ForEach(Advance);
        }
    }

    public void AbortUndecided() => _open.Clear();

    /// <summary>Stores the prepare records of a transfer. The first account coordinates it.</summary>
    public string Prepare(string accounts)
    {
        var (id, number) = ($"{random.NextGuid()}", _numbers.Count + 1);
        var time = DateTime.UnixEpoch.AddSeconds(number);
        (_numbers[id], _open[id]) = (number, (accounts, time));
        foreach (var account in accounts[1..])
        {
            var book = Read(account);
            var (latest, state) = book.PendingStates is [.., var last]
                ? (last.SequenceId, last.State)
                : (book.CommittedSequenceId, book.CommittedState);
            book.PendingStates.Add(new(latest + 1, id, time, PartyOf(accounts[0]), [.. state, number]));
            Write(account, book, time);
        }

        return id;
    }

    /// <summary>A participant votes when its record is the first.</summary>
    public bool TryCommit(string id)
    {
        var (accounts, time) = _open[id];
        var book = Read(accounts[0]);
        if (book.PendingStates.Count > 0
            || accounts[1..].Any(one => Read(one).PendingStates.FirstOrDefault()?.TransactionId != id))
        {
            return false;
        }

        book.CommittedState.Add(_numbers[id]);
        book.CommittedSequenceId++;
        book.Metadata.CommitRecords[id] = new([.. accounts.Select(PartyOf)]);
        Write(accounts[0], book, time);
        Committed[_numbers[id]] = accounts;
        return _open.Remove(id);
    }

    /// <summary>Asks the coordinator of the first prepare record, and deletes the confirmed commit records.</summary>
    public void Advance(char account)
    {
        var book = Read(account);
        var before = (book.PendingStates.Count, book.Metadata.CommitRecords.Count);
        if (book.PendingStates is [var first, ..] && !_open.ContainsKey(first.TransactionId))
        {
            var isCommitted = Read(first.TransactionManager.Account).Metadata.CommitRecords
                .ContainsKey(first.TransactionId);
            book.PendingStates.RemoveRange(0, isCommitted ? 1 : book.PendingStates.Count);
            (book.CommittedSequenceId, book.CommittedState) =
                isCommitted ? (first.SequenceId, first.State) : (book.CommittedSequenceId, book.CommittedState);
        }

        foreach (var (id, _) in book.Metadata.CommitRecords.Where(one => one.Value.WriteParticipants.All(
            party => !Read(party.Account).PendingStates.Exists(record => record.TransactionId == one.Key))).ToList())
        {
            book.Metadata.CommitRecords.Remove(id);
        }

        if (before != (book.PendingStates.Count, book.Metadata.CommitRecords.Count))
        {
            Write(account, book, default);
        }
    }

    private static string TypeOf(char account) => account == 'x' ? "outsider" : "account";

    private static Party PartyOf(char account) => new("book", new(new(TypeOf(account), $"{account}")));

    private void Write(char account, Book book, DateTime time)
    {
        book.Metadata.TimeStamp = time > book.Metadata.TimeStamp ? time : book.Metadata.TimeStamp;
        var value = new GrainStateRecord(false, null, JsonSerializer.SerializeToUtf8Bytes(book)).Encode();
        _ = account == 'x' ? _outsider = value : (object)store.Execute(KeyOf(account), new Change.Put(value));
    }

    internal sealed class Book
    {
        public List<int> CommittedState { get; set; } = [];

        public long CommittedSequenceId { get; set; }

        public Head Metadata { get; set; } = new();

        public List<Pending> PendingStates { get; set; } = [];
    }

    internal sealed class Head
    {
        public DateTime TimeStamp { get; set; } = DateTime.UnixEpoch;

        public Dictionary<string, Commit> CommitRecords { get; set; } = [];
    }

    internal sealed record Commit(List<Party> WriteParticipants);

    internal sealed record Pending(
        long SequenceId, string TransactionId, DateTime TimeStamp, Party TransactionManager, List<int> State);

    internal sealed record Party(string Name, Reference Reference)
    {
        internal char Account => Reference.Id.Key[0];
    }

    internal sealed record Reference(Identity Id);

    internal sealed record Identity(string Type, string Key);
}
