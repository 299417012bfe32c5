using CasPaxos.Acceptors;
using CasPaxos.Sqlite.Files;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>A commit writes few bytes in few steps, and a recovery still finds all that it wrote.</summary>
public sealed class LogTests
{
    [Theory]
    [InlineData(3_000)]
    [InlineData(1_000_000)]
    public async Task Values_that_repeat_parts_of_earlier_ones_survive_a_kill(int generationBytes)
    {
        var random = new Random(generationBytes);
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = generationBytes }, inMemory: true);
        string[] values = ["", "", "", "", ""];
        for (var step = 1; step <= 600; step++)
        {
            var key = random.Next(values.Length);
            var kept = values[key][random.Next(values[key].Length / 3)..];
            values[key] = random.Next(20) == 0 ? "" : Noise(random, random.Next(140)) + kept + Noise(random, 40);
            await stores.Acceptor.AcceptAsync($"{key}", B(step), values[key]);
            if (step % 50 != 0)
            {
                continue;
            }

            await (await Image.TakeAsync(stores)).PutAsync();
            stores.Open();
            foreach (var (number, value) in values.Index())
            {
                var report = Assert.IsType<AcceptorReply.Report>(await stores.Acceptor.ReadAsync($"{number}"));
                Assert.Equal(Bytes(value).ToArray(), report.Value.ToArray());
            }
        }
    }

    [Fact]
    public async Task A_commit_joins_its_pages_and_omits_those_that_have_not_changed()
    {
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { Files = files, GenerationBytes = 10_000_000 });
        var value = Noise(new Random(1), (400 * LogFormat.PageBytes) + 1);
        await stores.Acceptor.PrepareAsync("a", B(1));

        var before = files.Steps;
        await stores.Acceptor.AcceptAsync("a", B(2), value);
        var between = files.Steps;
        await stores.Acceptor.AcceptAsync("a", B(3), $"{value}new");

        // The store may also write a mark in the meantime.
        Assert.InRange(between - before, 14, 30);
        Assert.InRange(files.Steps - between, 2, 10);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Large_values_after_many_small_ones_do_not_fill_the_file()
    {
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = 50_000 }, inMemory: true);
        await stores.Acceptor.AskAsync(
            [.. Enumerable.Range(0, 1000).Select(i => AcceptCall($"{i}", B(1), "v"))], default);

        for (var step = 1; step <= 1_400; step++)
        {
            await stores.Acceptor.AcceptAsync("large", B(step), Noise(new Random(step), 7_000));
        }

        await stores.CloseAsync();
        Assert.InRange(new FileInfo(stores.Options[0].Path).Length, 100_000, 3_000_000);
    }

    private static string Noise(Random random, int length) => random.GetHexString(length);
}
