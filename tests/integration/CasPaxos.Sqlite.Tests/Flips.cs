using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The results of flipped bytes.</summary>
/// <param name="Refused">How often the store refused to open or to answer.</param>
/// <param name="Right">How often all answers were right.</param>
/// <param name="Wrong">The wrong answers. There must never be any.</param>
internal sealed record FlipResult(int Refused, int Right, IReadOnlyList<string> Wrong);

/// <summary>Flips a byte in the files that a killed process has left. Then sends all requests again.</summary>
internal static class Flips
{
    /// <param name="count">How many bytes to flip, one at a time.</param>
    /// <param name="seed">The seed for the choice of the bytes.</param>
    public static async Task<FlipResult> RunAsync(int count, int seed)
    {
        var random = new Random(seed);
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        var (asked, answers) = await FillAsync(stores);
        var image = await Image.TakeAsync(stores);
        await stores.CloseAsync();
        var (refused, right, wrong) = (0, 0, new List<string>());
        for (var i = 0; i < count; i++)
        {
            var ending = random.Next(20) switch { 0 => ".lock", < 11 => "-wal", _ => "" };
            var at = random.Next(image[ending].Length);
            var flip = (byte)random.Next(1, 256);
            image[ending][at] ^= flip;
            await image.WriteAsync();
            image[ending][at] ^= flip;
            stores.Open();
            var (failures, mistake) = await AskAsync(stores.Acceptor, asked, answers);
            await stores.CloseAsync();
            StoreHealth.Forget(stores.Options[0].Path);
            if (mistake is not null)
            {
                wrong.Add($"seed {seed}, flip {i}: byte {at} of '{ending}' by {flip}: {mistake}");
            }

            (refused, right) = failures > 0 ? (refused + 1, right) : (refused, right + 1);
        }

        return new FlipResult(refused, right, wrong);
    }

    /// <summary>Writes rows of every kind, half of them into the file and half into the log.</summary>
    private static async Task<(List<AcceptorCall> Asked, List<string> Answers)> FillAsync(TestStores stores)
    {
        for (var i = 0; i < 60; i++)
        {
            var key = $"k{i:d2}";
            var value = i % 7 == 0 ? Tombstone : new string('v', i % 20 == 19 ? 9_000 : i * 20);
            AssertEqual(
                new AcceptorReply.Accepted(PromiseOf(i)),
                await stores.Acceptor.AcceptAsync(key, B((10 * i) + 1), value, next: PromiseOf(i)));
            if (i % 14 == 0)
            {
                await stores.Acceptor.EraseAsync(key, B((10 * i) + 1), version: i);
            }

            if (i == 30)
            {
                await stores.ReopenAsync(); // Moves the log into the file.
            }
        }

        // A prepare with a promised ballot is refused, so it changes nothing.
        var asked = Enumerable.Range(0, 60)
            .SelectMany(i => new[] { ReadCall($"k{i:d2}"), PrepareCall($"k{i:d2}", PromiseOf(i)) })
            .ToList();
        var answers = new List<string>();
        foreach (var call in asked)
        {
            answers.Add(Text(await stores.Acceptor.AskAsync(call)));
        }

        return (asked, answers);
    }

    private static Ballot PromiseOf(int i) => B((10 * i) + 5);

    private static async Task<(int Failures, string? Mistake)> AskAsync(
        SqliteAcceptor acceptor, List<AcceptorCall> asked, List<string> answers)
    {
        var failures = 0;
        for (var i = 0; i < asked.Count; i++)
        {
            try
            {
                var reply = await acceptor.AskAsync(asked[i]);
                if (reply is AcceptorReply.Failed)
                {
                    failures++;
                }
                else if (Text(reply) != answers[i])
                {
                    return (failures, $"{asked[i]}: {Text(reply)} instead of {answers[i]}");
                }
            }
            catch (AcceptorUnavailableException)
            {
                failures++;
                if (i > 5)
                {
                    break; // The store stays refused.
                }
            }
        }

        return (failures, null);
    }
}
