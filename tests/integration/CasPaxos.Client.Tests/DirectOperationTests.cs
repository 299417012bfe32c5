using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>Every operation, directly on the databases.</summary>
[Collection(PostgresFixture.Collection)]
public sealed class DirectOperationTests(PostgresFixture postgres)
{
    [Fact]
    public async Task A_value_that_was_put_is_got_as_it_is_until_it_is_deleted()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var put = await postgres.RunAsync("put", "direct/greeting", "good morning");
        var got = await postgres.RunAsync("get", "direct/greeting");
        var json = await postgres.RunAsync("get", "direct/greeting", "--json");
        var deleted = await postgres.RunAsync("delete", "direct/greeting");
        var gone = await postgres.RunAsync("get", "direct/greeting");
        var again = await postgres.RunAsync("delete", "direct/greeting");

        Assert.True(put.ExitCode == 0, put.ToString());
        Assert.True(ETag.TryParse(put.Line, out var etag) && etag.Version == 1, put.Text);
        Assert.Equal((0, "good morning", ""), (got.ExitCode, got.Text, got.Errors));
        Assert.Equal("good morning", json.Field("value"));
        Assert.Equal("utf-8", json.Field("encoding"));
        Assert.Equal("applied", json.Field("outcome"));
        Assert.Equal(put.Line, json.Field("etag"));
        Assert.Equal((0, "deleted\n"), (deleted.ExitCode, deleted.Text));
        Assert.Equal((3, ""), (gone.ExitCode, gone.Text));
        Assert.Contains("does not exist", gone.Errors);
        Assert.Equal(3, again.ExitCode);
    }

    [Fact]
    public async Task A_time_to_live_is_stored_and_shown_and_an_unclear_one_is_refused()
    {
        Skip.For(PostgresBinaries.SkipReason);

        await postgres.RunAsync("incr", "direct/rate", "--ttl", "1h");
        var got = await postgres.RunAsync("get", "direct/rate", "--json");
        var unclear = await postgres.RunAsync("put", "direct/rate", "1", "--ttl", "60");

        Assert.InRange(got.Json.GetProperty("ttlSeconds").GetInt32(), 3000, 3600);
        Assert.Contains("60s or 60d", unclear.Errors, StringComparison.Ordinal);
        Assert.Equal(1, unclear.ExitCode);
    }

    [Fact]
    public async Task A_delete_by_prefix_prints_its_keys_and_ends_with_9_if_it_leaves_one()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await postgres.RunAsync("put", "direct/many/a", "1");
        await postgres.RunAsync("put", "direct/many/b", "1", "--fence", "1@lock");

        var dry = await postgres.RunAsync("delete", "--prefix", "direct/many/", "--dry-run");
        var real = await postgres.RunAsync("delete", "--prefix", "direct/many/");
        var empty = await postgres.RunAsync("delete", "--prefix", "");
        var single = await postgres.RunAsync("delete", "direct/many/b", "--dry-run");

        Assert.Equal((0, 9, 1, 1), (dry.ExitCode, real.ExitCode, empty.ExitCode, single.ExitCode));
        Assert.Equal(("direct/many/a\ndirect/many/b\n", "direct/many/a\n"), (dry.Text, real.Text));
        Assert.Contains("'direct/many/b': The register is fenced", real.Errors, StringComparison.Ordinal);
        Assert.Contains("every register", empty.Errors, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Bytes_pass_unchanged_through_standard_input_files_and_json()
    {
        Skip.For(PostgresBinaries.SkipReason);
        byte[] bytes = [0, 255, 10, 13, 0xC3, 0x28, .. Enumerable.Repeat((byte)'x', 100_000), 0];
        var file = Path.GetTempFileName();
        await File.WriteAllBytesAsync(file, bytes[..6]);

        var put = await CliProcess.RunAsync(["put", "direct/bytes", "--stdin", .. postgres.Direct], bytes);
        var got = await postgres.RunAsync("get", "direct/bytes");
        var appended = await postgres.RunAsync("append", "direct/other", "--file", file);
        var json = await postgres.RunAsync("get", "direct/other", "--json");
        File.Delete(file);

        Assert.True(put.ExitCode == 0, put.ToString());
        Assert.Equal(bytes, got.Output);
        Assert.Equal(0, appended.ExitCode);
        Assert.Equal("base64", json.Field("encoding"));
        Assert.Equal(bytes[..6], json.Json.GetProperty("value").GetBytesFromBase64());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_create_is_refused_the_second_time()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var first = await postgres.RunAsync("create", "direct/created", "one");
        var second = await postgres.RunAsync("create", "direct/created", "two", "--json");

        Assert.Equal(0, first.ExitCode);
        Assert.Equal(2, second.ExitCode);
        Assert.Equal("refused", second.Field("outcome"));
        Assert.Equal("Exists", second.Field("refusal"));
        Assert.Equal("one", second.Field("value"));
        Assert.Equal(first.Line, second.Field("etag"));
        Assert.Contains("exists", second.Errors);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Compare_and_swap_and_delete_hold_to_the_ETag()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var created = await postgres.RunAsync("cas", "direct/cas", "one", "--etag", "absent");
        var swapped = await postgres.RunAsync("cas", "direct/cas", "two", "--etag", created.Line);
        var late = await postgres.RunAsync("cas", "direct/cas", "three", "--etag", created.Line);
        var kept = await postgres.RunAsync("delete", "direct/cas", "--etag", created.Line);
        var value = await postgres.RunAsync("get", "direct/cas");
        var deleted = await postgres.RunAsync("delete", "direct/cas", "--etag", swapped.Line, "--json");

        Assert.Equal(0, created.ExitCode);
        Assert.Equal(0, swapped.ExitCode);
        Assert.Equal(2, late.ExitCode);
        Assert.Contains(swapped.Line, late.Errors);
        Assert.Equal(2, kept.ExitCode);
        Assert.Equal("two", value.Text);
        Assert.Equal(0, deleted.ExitCode);
        Assert.Equal("absent", deleted.Field("etag"));
        Assert.Equal("False", deleted.Field("exists"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Numbers_are_added_up_and_text_is_no_number()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var one = await postgres.RunAsync("incr", "direct/number");
        var less = await postgres.RunAsync("incr", "direct/number", "-5", "--json");
        var words = await postgres.RunAsync("append", "direct/number", "--", "--x");
        var refused = await postgres.RunAsync("incr", "direct/number", "2");

        Assert.Equal((0, "1\n"), (one.ExitCode, one.Text));
        Assert.Equal("-4", less.Field("value"));
        Assert.Equal(0, words.ExitCode);
        Assert.Equal(2, refused.ExitCode);
        Assert.Contains("does not contain a number", refused.Errors);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_retry_under_its_id_is_recognised_and_not_applied_twice()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var id = Guid.NewGuid().ToString("N");

        var first = await postgres.RunAsync("incr", "direct/once", "--operation-id", id, "--json");
        var retry = await postgres.RunAsync(
            "incr", "direct/once", "--operation-id", id, "--since", "absent", "--json");

        Assert.Equal(("False", "1", id), (first.Field("recovered"), first.Field("value"), first.Field("operationId")));
        Assert.Equal(0, retry.ExitCode);
        Assert.Equal(("True", "1"), (retry.Field("recovered"), retry.Field("value")));
        Assert.Contains("earlier attempt", retry.Errors);
    }

    [Fact]
    public async Task A_value_over_the_limit_is_invalid_input()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var result = await CliProcess.RunAsync(
            ["put", "direct/large", "--stdin", .. postgres.Direct], new byte[1024 * 1024 + 1]);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("over the limit", result.Errors);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Registers_are_listed_in_order_by_prefix_and_page()
    {
        Skip.For(PostgresBinaries.SkipReason);
        string[] keys = ["list/a", "list/b\tc", "list/d", "list/é"];
        foreach (var key in keys)
        {
            Assert.Equal(0, (await postgres.RunAsync("put", key, "v")).ExitCode);
        }

        var all = await postgres.RunAsync("list", "--prefix", "list/");
        var two = await postgres.RunAsync("list", "--prefix", "list/", "--limit", "2", "--json");
        var rest = await postgres.RunAsync("list", "--prefix", "list/", "--after", two.Field("next")!, "--json");
        var none = await postgres.RunAsync("list", "--prefix", "list/nothing", "--json");

        Assert.Equal(0, all.ExitCode);
        Assert.Equal(
            ["list/a", @"$'list/b\tc'", "list/d", "list/é"],
            all.Text.TrimEnd('\n').Split('\n').Select(line => line.Split('\t')[0]));
        Assert.All(all.Text.TrimEnd('\n').Split('\n'), line => Assert.True(ETag.TryParse(line.Split('\t')[1], out _)));
        Assert.Equal(("2", "list/b\tc"), (two.Field("count"), two.Field("next")));
        Assert.Equal(["list/d", "list/é"], KeysOf(rest));
        Assert.Equal(("0", "", "applied"), (none.Field("count"), none.Field("next"), none.Field("outcome")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_sealed_read_prints_the_value_or_that_there_is_none()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var absent = await postgres.RunAsync("get", "direct/sealed", "--sealed", "--json");
        await postgres.RunAsync("put", "direct/sealed", "v");
        var present = await postgres.RunAsync("get", "direct/sealed", "--sealed");

        Assert.Equal((3, "absent"), (absent.ExitCode, absent.Field("outcome")));
        Assert.Equal((0, "v"), (present.ExitCode, present.Text));
    }

    [Fact]
    public async Task A_packed_binary_state_is_printed_as_JSON_and_another_value_is_refused()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var file = Checkout.PathOf("tests/integration/CasPaxos.Migration.Tests/Samples/packed-format-1/binary-state");
        await postgres.RunAsync("put", "direct/state", "--file", file);
        await postgres.RunAsync("put", "direct/plain", "text");

        var state = await postgres.RunAsync("get", "direct/state", "--state");
        var plain = await postgres.RunAsync("get", "direct/plain", "--state");

        Assert.Equal("line 99", state.Json.GetProperty("Lines")[99].GetProperty("Text").GetString());
        Assert.Equal(1, plain.ExitCode);
        Assert.Contains("grain's state", plain.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_retry_keeps_the_position_of_a_register_that_was_erased()
    {
        Skip.For(PostgresBinaries.SkipReason);
        const string erased = "5-00000000000000000000000000000000";

        // No quorum here knows of the erase. So the outcome of an earlier try is unknown.
        var retry = await postgres.RunAsync(
            "incr", "direct/erased", "--operation-id", $"{Guid.NewGuid()}", "--since", erased, "--json");

        Assert.Equal((5, erased), (retry.ExitCode, retry.Field("since")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_databases_come_from_the_environment_as_well()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var variables = new Dictionary<string, string>
        {
            ["CASPAXOS_DIRECT"] = string.Join('|', postgres.Cluster.ConnectionStrings),
        };

        var put = await Cli.RunAsync(["put", "direct/env", ""], variables: variables);
        var got = await Cli.RunAsync(["get", "direct/env", "--json", "--stale"], variables: variables);

        Assert.Equal(0, put.ExitCode);
        Assert.Equal(("True", ""), (got.Field("exists"), got.Field("value")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_status_shows_every_slot()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var text = await postgres.RunAsync("status");
        var json = await postgres.RunAsync("status", "--json");

        Assert.Equal(0, text.ExitCode);
        Assert.Contains("quorum: yes", text.Text);
        Assert.Contains("REPLICA  SERVES  EPOCH", text.Text);
        Assert.Equal("True", json.Field("quorum"));
        Assert.Equal(3, json.Json.GetProperty("slots").GetArrayLength());
        Assert.All(json.Json.GetProperty("slots").EnumerateArray(), slot =>
            Assert.True(slot.GetProperty("serves").GetBoolean()));
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("put")]
    [InlineData("get")]
    [InlineData("incr")]
    public async Task The_bench_measures_every_operation(string operation)
    {
        Skip.For(PostgresBinaries.SkipReason);

        var result = await postgres.RunAsync(
            "bench", "--operation", operation, "--seconds", "1", "--registers", "8", "--concurrency", "4", "--json");

        Assert.True(result.ExitCode == 0, result.ToString());
        Assert.True(result.Json.GetProperty("operationsPerSecond").GetDouble() > 1, result.Text);
        Assert.Equal("0", result.Field("failed"));
        Assert.True(result.Json.GetProperty("latencyMilliseconds").GetProperty("p99").GetDouble() > 0, result.Text);
        Assert.Contains("op/s", result.Errors);
    }

    private static IEnumerable<string?> KeysOf(CliResult result) =>
        result.Json.GetProperty("registers").EnumerateArray().Select(each => each.GetProperty("key").GetString());
}
