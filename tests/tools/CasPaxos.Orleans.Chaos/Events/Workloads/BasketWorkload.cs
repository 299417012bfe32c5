using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// Baskets that expire. One is written all the time, one is only read, and one is only held by its activation. The
/// others are written once. No basket may be missing within its age after a use, an undo or a restore. After the load,
/// all must expire.
/// </summary>
internal sealed class BasketWorkload(Silos silos, Timeline timeline) : Workload(silos, timeline, 5, 400)
{
    private const int Written = 0, Read = 1, Held = 2, Left = 3, Lister = 4;

    /// <summary>The baskets that are left have the ids from here on.</summary>
    private const long FirstLeft = 10;

    private static readonly long Age = (long)(Baskets.Age.TotalSeconds * Stopwatch.Frequency);

    private readonly ConcurrentQueue<Look> _looks = [];

    public override Task PrepareAsync()
    {
        Entries.Clear();
        _looks.Clear();
        return Task.CompletedTask;
    }

    public override async Task<string> CheckAsync()
    {
        await Silos.InsistAsync($"read {Held}");
        CheckContent(await ReadAsync($"read {Written}"));
        var isEmpty = await Silos.WaitAsync(async () => (await ListAsync())?.Count ?? int.MaxValue);
        Complain("the listing", isEmpty ? [] : Ledger.Name("not expired", await ReadAsync("list")));
        var uses = Entries.Where(static one => one.IsAcknowledged && one.Writer != Lister).ToList();
        Complain("within its age", Ledger.Name(
            $"{Ledger.Lost} baskets",
            uses.Where(use => Timeline.Keeps(use) && IsMissing(use, use.Answered, use.Sent))
                .Select(BasketOf).Distinct()));
        Complain("after a rollback", Ledger.Name(
            $"{Ledger.Lost} baskets",
            from rollback in Timeline.Rollbacks
            from use in uses
            where use.Answered < rollback.Backup.Began && rollback.Backup.Ended - use.Sent < Age
                && use.Writer == Left && rollback.Conflicts is [] && Timeline.Keeps(use)
                && IsMissing(use, rollback.Change.Ended, rollback.Change.Began)
            select BasketOf(use)));
        return $"{uses.Count:N0}, of which {uses.Count(static one => one.Writer == Left):N0} were left to expire";
    }

    /// <summary>Reads work on full or hanging disks, and an active grain answers from its memory.</summary>
    protected override bool NeedsQuorum(Entry entry) => entry.Writer is Written or Left;

    protected override async Task<bool> SendAsync(int writer, long number)
    {
        if (writer == Lister)
        {
            return await ListAsync() is not null;
        }

        var (asked, basket) = (Timeline.Now, writer == Left ? FirstLeft + number : writer);
        var answer = await Silos.AskAsync(writer switch
        {
            Read => $"look {basket}",
            Held => $"hold {basket}",
            _ => $"add {basket} {number}",
        });
        if (answer == Baskets.New)
        {
            _looks.Enqueue(new(asked, Timeline.Now, one => one == basket));
        }

        return answer is not null;
    }

    private static long BasketOf(Entry entry) => entry.Writer == Left ? FirstLeft + entry.Number : entry.Writer;

    private async Task<HashSet<long>?> ListAsync()
    {
        var asked = Timeline.Now;
        var present = (await Silos.AskAsync("list"))?.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(Features.Parse).ToHashSet();
        if (present is not null)
        {
            _looks.Enqueue(new(asked, Timeline.Now, one => !present.Contains(one)));
        }

        return present;
    }

    /// <summary>True if a look after one time has missed a basket, within an age from another time.</summary>
    private bool IsMissing(Entry use, long after, long ageBegan) =>
        _looks.Any(look => look.Asked > after && look.Answered - ageBegan < Age && look.Lacks(BasketOf(use)));

    /// <summary>If nobody could reach the basket for its whole age, it has rightly begun again.</summary>
    private void CheckContent(long[] stored)
    {
        var sent = Entries.Where(static one => one.Writer == Written).ToList();
        var (first, begunAt) = sent.Find(one => stored is [var number, ..] && one.Number == number) is { } beginning
            ? (beginning.Number, beginning.Answered)
            : (long.MaxValue, Timeline.Now);
        var wasUnused = !sent.Exists(one => one.Number < first && Timeline.Keeps(one) && begunAt - one.Sent < Age);
        Complain(
            "the basket that is written",
            Ledger.Judge(stored, wasUnused ? sent.FindAll(one => one.Number >= first) : sent, Timeline, "basket/0"));
    }

    private sealed record Look(long Asked, long Answered, Func<long, bool> Lacks);
}
