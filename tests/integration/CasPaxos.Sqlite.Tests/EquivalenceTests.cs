using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>
/// The store gives the same replies and rows as the acceptor's rule. Both get the same random sequences, with few
/// different ballots, values and keys, so that ties and repetitions are frequent (rule 2).
/// </summary>
public sealed class EquivalenceTests
{
    private static readonly string[] Keys = ["a", "b", "\U0001F600", "\uFFFD", "a\0"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Random_batches_give_the_replies_and_the_rows_of_the_rule_also_after_a_restart(int seed)
    {
        await using var stores = await TestStores.CreateAsync(configure: usual => usual with { IsCold = seed > 2 });
        var model = new RuleModel();
        var random = new Random(seed);

        for (var step = 0; step < 500; step++)
        {
            var batch = NextBatch(random, step + (step / 100 * RuleModel.StepsOfRestart));
            var expected = model.Ask(batch).Select(Text).ToList();
            var actual = (await stores.Acceptor.AskAsync(batch, default)).Select(Text).ToList();

            var context = $"seed {seed}, step {step}: {string.Join("; ", batch)}";
            Assert.True(expected.SequenceEqual(actual), $"{context}\nrule: {string.Join("; ", expected)}\n"
                + $"store: {string.Join("; ", actual)}");
            if (step % 100 == 99)
            {
                await (step % 200 == 99 ? (await Image.TakeAsync(stores)).PutAsync() : stores.CloseAsync());
                stores.Open();
                model.Restart();
            }

            if (step % 5 == 4)
            {
                Assert.True(model.Rows == await RuleModel.RowsOfAsync(stores.Acceptor), context);
            }
        }
    }

    // A row may be in memory, on its way into the table, or there.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task Reads_and_scans_beside_the_writer_see_all_that_was_answered_before_them(bool isCold)
    {
        await using var stores = await TestStores.CreateAsync(configure: usual => usual with { IsCold = isCold });
        string[] keys = [.. Enumerable.Range(0, 20).Select(i => $"k{i:00}")];
        await stores.Acceptor.AskAsync([.. keys.Select(key => AcceptCall(key, B(1), "v"))], default);
        var (answered, stopped) = (1L, false);

        async Task ReadAsync(Func<Task<IEnumerable<Ballot>>> read)
        {
            while (!Volatile.Read(ref stopped))
            {
                var before = Volatile.Read(ref answered);
                var seen = (await read()).ToList();
                Assert.Equal(keys.Length, seen.Count);
                Assert.All(seen, ballot => Assert.True(ballot.Counter >= before, $"{ballot} after {before}"));
                Assert.Single(seen.Distinct()); // Each batch is one transaction, and each answer one moment.
            }
        }

        Task[] readers =
        [
            .. Enumerable.Range(0, 3).Select(_ => Task.Run(() => ReadAsync(async () =>
                (await stores.Acceptor.AskAsync([.. keys.Select(key => ReadCall(key))], default))
                    .Select(reply => ((AcceptorReply.Report)reply).AcceptedBallot)))),
            Task.Run(() => ReadAsync(async () =>
                (await stores.Acceptor.ScanAsync(new ScanRequest(1, "k", null, 100), default))
                    .Rows.Select(row => row.AcceptedBallot))),
        ];
        for (var i = 2; i < 1_000 && !readers.Any(reader => reader.IsCompleted); i++)
        {
            await stores.Acceptor.AskAsync([.. keys.Select(key => AcceptCall(key, B(i), "v"))], default);
            Volatile.Write(ref answered, i);
            await stores.Acceptor.AcceptAsync($"other{i}", B(1), "v"); // Ends generations at all points.
        }

        Volatile.Write(ref stopped, true);
        await Task.WhenAll(readers);
    }

    // A large row bypasses the recent ones, and so becomes visible in another way.
    [Fact]
    public async Task Reads_of_a_value_that_changes_between_small_and_large_never_go_back()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        static string ValueOf(long i) => new((char)('a' + (i % 26)), i % 5 < 2 ? 200 : 9_000);
        await stores.Acceptor.AcceptAsync("a", B(1), ValueOf(1));
        var (known, stopped) = (1L, false);

        async Task ReadAsync()
        {
            while (!Volatile.Read(ref stopped))
            {
                var before = Volatile.Read(ref known);
                var report = Assert.IsType<AcceptorReply.Report>(await stores.Acceptor.ReadAsync("a"));
                var seen = report.AcceptedBallot.Counter;
                Assert.True(seen >= before && report.Value.Span.SequenceEqual(Bytes(ValueOf(seen)).Span), $"{seen}");
                Interlocked.CompareExchange(ref known, seen, before);
                await Task.Yield();
            }
        }

        Task[] readers = [Task.Run(ReadAsync), Task.Run(ReadAsync)];
        for (var i = 2; i < 1_000 && !readers.Any(reader => reader.IsCompleted); i++)
        {
            await stores.Acceptor.AcceptAsync("a", B(i), ValueOf(i));
            Volatile.Write(ref known, i);
            await stores.Acceptor.AcceptAsync($"other{i % 7}", B(i), "v");
        }

        Volatile.Write(ref stopped, true);
        await Task.WhenAll(readers);
    }

    // T-A11
    [Fact]
    public async Task Batches_that_share_a_commit_get_their_own_replies_in_their_order()
    {
        await using var stores = await TestStores.CreateAsync();

        var batches = await Task.WhenAll(Enumerable.Range(0, 300).Select(i => stores.Acceptor.AskAsync(
            [PrepareCall($"k{i}", B(i + 1)), AcceptCall($"k{i}", B(i + 1), $"v{i}"), PrepareCall($"k{i}", B(i + 1))],
            default)));

        for (var i = 0; i < batches.Length; i++)
        {
            AssertEqual(new AcceptorReply.Promised(Ballot.Zero, default), batches[i][0]);
            AssertEqual(new AcceptorReply.Accepted(B(i + 1)), batches[i][1]);
            AssertRefused(B(i + 1), batches[i][2]);
        }
    }

    [Fact]
    public async Task A_batch_of_two_lanes_or_two_epochs_or_of_nothing_is_a_bug_of_the_caller()
    {
        await using var stores = await TestStores.CreateAsync();
        async Task RefuseAsync(params AcceptorCall[] batch) =>
            await Assert.ThrowsAsync<ArgumentException>(() => stores.Acceptor.AskAsync(batch, default));

        await RefuseAsync(ReadCall("a"), PrepareCall("a", B(1)));
        await RefuseAsync(ReadCall("a"), ReadCall("b", epoch: 2));
        await RefuseAsync();
    }

    private static AcceptorCall[] NextBatch(Random random, int step)
    {
        var lane = random.Next(10) switch { < 7 => 0, < 9 => 1, _ => 2 };
        var epoch = random.Next(40) switch { 0 => 0, 1 => 2, _ => 1 };
        return
        [
            .. Enumerable.Range(0, random.Next(1, 5)).Select(_ =>
            {
                AcceptorRequest request;
                do
                {
                    request = NextRequest(random, epoch, step, epochs: false);
                }
                while (lane != request switch { AcceptorRequest.Read => 1, AcceptorRequest.Erase => 2, _ => 0 });

                return new AcceptorCall(
                    new RegisterKey(Keys[random.Next(Keys.Length)]), RuleModel.Resize(request, random));
            }),
        ];
    }
}
