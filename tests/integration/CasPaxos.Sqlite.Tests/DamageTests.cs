using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>Damaged data never counts as an answer (rule 21).</summary>
public sealed class DamageTests
{
    [Theory]
    [InlineData(1, "UPDATE register SET promised_counter = 5 WHERE key = CAST('a' AS BLOB)")]
    [InlineData(600, "UPDATE large SET promised_counter = 5")]
    [InlineData(600, "DELETE FROM large")]
    public async Task A_damaged_row_has_lost_its_promise_and_gives_no_vote_and_the_others_do(int bytes, string damage)
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(5), new string('v', bytes), next: B(9));
        await stores.Acceptor.AcceptAsync("b", B(5), "v");
        await stores.ReopenAsync(); // The rows are in the table now, and no longer in memory.
        await ExecuteAsync(stores, damage);

        var replies = await stores.Acceptor.AskAsync([PrepareCall("a", B(7)), PrepareCall("b", B(7))], default);
        var accept = await stores.Acceptor.AcceptAsync("a", B(7), "w");
        var read = await stores.Acceptor.ReadAsync("a");
        var erase = await stores.Acceptor.EraseAsync("a", B(5));

        var lost = AcceptorRow.Lost;
        AssertEqual(new AcceptorReply.Promised(lost.Accepted, lost.Value), replies[0]);
        AssertEqual(new AcceptorReply.Report(lost.Accepted, lost.Value), read);
        Assert.All([accept, erase], reply =>
        {
            var failed = Assert.IsType<AcceptorReply.Failed>(reply);
            Assert.True(failed.MayHaveTakenEffect);
            Assert.Contains("lost its promise", failed.Reason, StringComparison.Ordinal);
        });
        AssertEqual(new AcceptorReply.Promised(B(5), Bytes("v")), replies[1]);
        var page = await stores.Acceptor.ScanAsync(new ScanRequest(1, "", null, 10), default);
        Assert.Equal([lost.Accepted, B(5)], page.Rows.Select(row => row.AcceptedBallot));
    }

    [Theory]
    [InlineData("UPDATE floors SET version_floor = 3")]
    [InlineData("UPDATE floors SET floor_counter = floor_counter - 1")]
    [InlineData("UPDATE floors SET ceiling = 1")]
    [InlineData("DELETE FROM floors")]
    [InlineData("UPDATE identity SET configuration = NULL")]
    [InlineData("UPDATE identity SET configuration = replace(configuration, '\"accept\":1', '\"accept\":2')")]
    [InlineData("DELETE FROM identity")]
    [InlineData("DROP TABLE register")]
    public async Task Damaged_floors_and_a_damaged_identity_refuse_the_whole_store(string damage)
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(5), Tombstone);
        await stores.Acceptor.EraseAsync("a", B(5), version: 7);
        await ExecuteAsync(stores, damage);

        await stores.ReopenAsync();

        await RefusedAsync(stores, "");
    }

    [Theory]
    [InlineData("")]
    [InlineData("DROP TABLE recent")]
    public async Task A_store_of_another_format_is_refused_by_its_number_whatever_its_tables_are(string change)
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(5), "v");
        await ExecuteAsync(stores, $"UPDATE identity SET format_version = 1; {change}");

        await stores.ReopenAsync();

        await RefusedAsync(stores, "it has the format 1");
    }

    [Fact]
    public async Task A_commit_that_was_answered_and_is_damaged_in_the_log_is_not_taken_for_one_that_a_crash_has_torn()
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(1), "old");
        await stores.Acceptor.AcceptAsync("a", B(2), "new");
        var image = await Image.TakeAsync(stores);
        image["-wal"][^2000] ^= 1;

        await image.PutAsync();
        stores.Open();

        await RefusedAsync(stores, "can be read up to byte");
    }

    [Fact]
    public async Task A_commit_that_a_crash_has_torn_is_dropped_and_the_store_serves()
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(1), "old");
        var before = await Image.TakeAsync(stores);
        await stores.Acceptor.AcceptAsync("a", B(2), "not durable yet");
        var image = await Image.TakeAsync(stores);
        image[".lock"] = before[".lock"]; // Written after the sync.
        image["-wal"][^2000] ^= 1;

        await image.PutAsync();
        stores.Open();

        AssertEqual(new AcceptorReply.Report(B(1), Bytes("old")), await stores.Acceptor.ReadAsync("a"));
    }

    [Fact]
    public async Task A_damaged_frame_before_a_later_commit_is_no_torn_write_also_without_a_note()
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        var before = (await Image.TakeAsync(stores))["-wal"].Length;
        for (var i = 2; i < 6; i++)
        {
            await stores.Acceptor.AcceptAsync("a", B(i), "v");
        }

        var image = await Image.TakeAsync(stores);
        image[".lock"] = []; // As after a power failure.
        image["-wal"][before + 1000] ^= 1;

        await image.PutAsync();
        stores.Open();

        await RefusedAsync(stores, "has a damaged frame");
    }

    [Theory]
    [InlineData("missing")]
    [InlineData("empty")]
    [InlineData("cut")]
    [InlineData("without a head")]
    public async Task A_log_that_was_lost_refuses_the_store(string how)
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        var image = await Image.TakeAsync(stores);
        var log = image["-wal"];
        image["-wal"] = how switch
        {
            "cut" => log[..^4096],
            "without a head" => [.. new byte[32], .. log[32..]],
            _ => [],
        };

        await image.PutAsync();
        if (how == "missing")
        {
            File.Delete($"{stores.Options[0].Path}-wal");
        }

        stores.Open();

        await RefusedAsync(stores, "its log");
    }

    [Fact]
    public async Task A_page_in_the_place_of_another_one_and_a_change_by_another_program_refuse_the_store()
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AskAsync(
            [.. Enumerable.Range(0, 200).Select(i => AcceptCall($"k{i:d3}", B(1), new string('v', 300)))], default);
        await stores.CloseAsync();
        stores.Open();
        await stores.Acceptor.ReadAsync("k000"); // The log is empty now.
        var image = await Image.TakeAsync(stores);
        var pages = image[""].Length / 4096;
        image[""].AsSpan((pages - 2) * 4096, 4096).CopyTo(image[""].AsSpan((pages - 1) * 4096));

        await image.PutAsync();
        stores.Open();

        var refused = 0;
        for (var i = 0; i < 200; i++)
        {
            try
            {
                AssertEqual(
                    new AcceptorReply.Report(B(1), Bytes(new string('v', 300))),
                    await stores.Acceptor.ReadAsync($"k{i:d3}"));
            }
            catch (AcceptorUnavailableException)
            {
                refused++;
            }
        }

        Assert.NotEqual(0, refused);
        await RefusedAsync(stores, "another program has written to it"); // From now on the store answers nothing.
    }

    /// <summary>The command <c>flips</c> of this project flips any number of bytes.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_flipped_byte_anywhere_in_the_file_its_log_or_its_note_gives_no_wrong_answer_500_times()
    {
        var result = await Flips.RunAsync(500, seed: 1);

        Assert.True(result.Wrong.Count == 0, string.Join('\n', result.Wrong));
        Assert.True(result.Refused > 100, result.ToString());
        Assert.True(result.Right > 20, result.ToString()); // Some bytes are not in use.
    }

    /// <summary>Changes rows without the acceptor. The checksums of the pages are right.</summary>
    private static Task<bool> ExecuteAsync(TestStores stores, string sql) =>
        SharedStore.UseAsync(stores.Options[0], store => store.WriteAsync(session =>
        {
            session.Connection.Execute(sql);
            return true;
        }));

    private static async Task RefusedAsync(TestStores stores, string reason)
    {
        foreach (var call in new[] { PrepareCall("a", B(1)), ReadCall("a"), EraseCall("a", B(5)) })
        {
            var refusal = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => stores.Acceptor.AskAsync(call));
            Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
            Assert.False(refusal.MayHaveTakenEffect);
        }
    }
}
