using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>
/// The simulator's storage faults on a real file: writes that fail, partly or completely, with or without an effect,
/// and crashes between any two steps. The store must always equal what the rule makes of the committed batches.
/// </summary>
[Trait("Category", "Slow")]
public sealed class FaultReplayTests
{
    private static readonly string[] Keys = ["a", "b", "c"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task After_any_storage_fault_the_store_holds_whole_batches_and_all_that_were_answered(int seed)
    {
        var random = new Random(seed);
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { Files = files, IsCold = seed > 3 }, inMemory: true);
        var held = new List<AcceptorCall[]>();
        var (rolledBack, doubtful) = (0, 0);
        for (var step = 0; step < 600; step++)
        {
            var batch = NextBatch(random, step + (doubtful * RuleModel.StepsOfRestart));
            files.Fail = random.Next(3) == 0 ? NextFault(random, files.Steps) : static _ => null;
            try
            {
                var replies = await stores.Acceptor.AskAsync(batch, default);
                held.Add(batch);
                Assert.Equal(Replay(held).Replies, string.Join("; ", replies.Select(Text)));
            }
            catch (AcceptorUnavailableException failure)
            {
                files.Fail = static _ => null;
                var context = $"seed {seed}, step {step}: {failure.Message}";
                if (!failure.MayHaveTakenEffect && await TryRowsAsync(stores.Acceptor) is { } rows)
                {
                    rolledBack++;
                    Assert.True(Replay(held).Rows == rows, context);
                    continue;
                }

                // The process ends. The next one finds out whether the commit took effect.
                doubtful++;
                await stores.CloseAsync();
                StoreHealth.Forget(stores.Options[0].Path);
                stores.Open();
                var found = await TryRowsAsync(stores.Acceptor);
                var before = Replay(held).Rows;
                var after = Replay([.. held, batch]).Rows;
                Assert.True(found == before || (failure.MayHaveTakenEffect && found == after), $"{context}\n{found}");
                held.AddRange(found == before ? [[]] : [batch, []]);
            }
        }

        Assert.True(rolledBack > 10 && doubtful > 2 && held.Count > 200, $"{rolledBack}, {doubtful}, {held.Count}");
    }

    /// <summary>Lets one of the next steps fail. A commit of a few rows has two steps.</summary>
    private static Func<FileStep, FileFault?> NextFault(Random random, long steps)
    {
        var at = steps + random.Next(1, 3);
        var part = random.Next(3) * 0.5;
        return step => step.Number != at || step.Kind == StepKind.Read ? null
            : step.Kind == StepKind.Sync ? FileFault.SyncError
            : random.Next(2) == 0 ? FileFault.Full with { Part = part }
            : FileFault.WriteError with { Part = part };
    }

    private static AcceptorCall[] NextBatch(Random random, int step)
    {
        var erases = random.Next(5) == 0;
        return
        [
            .. Keys.Select(key =>
            {
                AcceptorRequest request;
                do
                {
                    request = NextRequest(random, epoch: 1, step, epochs: false);
                }
                while (request is AcceptorRequest.Read || request is AcceptorRequest.Erase != erases);

                return new AcceptorCall(new RegisterKey(key), RuleModel.Resize(request, random));
            }),
        ];
    }

    /// <summary>
    /// Applies the rule to batches; an empty one is a restart. Returns the replies to the last batch, and the rows.
    /// </summary>
    private static (string Replies, string Rows) Replay(IEnumerable<AcceptorCall[]> batches)
    {
        var model = new RuleModel();
        List<AcceptorReply> replies = [];
        foreach (var batch in batches)
        {
            replies = model.Ask(batch);
            if (batch.Length == 0)
            {
                model.Restart();
            }
        }

        return (string.Join("; ", replies.Select(Text)), model.Rows);
    }

    /// <summary>All rows and the floors; null if the store does not serve.</summary>
    private static async Task<string?> TryRowsAsync(IAcceptor acceptor)
    {
        try
        {
            return await RuleModel.RowsOfAsync(acceptor);
        }
        catch (AcceptorUnavailableException)
        {
            return null;
        }
    }
}
