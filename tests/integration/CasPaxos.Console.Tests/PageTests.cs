using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Coordination;
using CasPaxos.Registers;

namespace CasPaxos.Console.Tests;

/// <summary>Each page and each action, in a browser.</summary>
[Collection(nameof(ConsoleCluster))]
[Trait("Category", "Slow")]
public sealed class PageTests(ConsoleCluster cluster, ITestOutputHelper output)
{
    private const string Hostile = "\"'></textarea></title><img src=x onerror=alert(1)><script>alert(1)</script>&amp;";

    [Fact]
    public async Task The_cluster_page_shows_the_load_and_a_killed_slot_whose_copy_is_then_repaired()
    {
        await cluster.PutAsync("lagging", "old");
        await using var admin = await cluster.OpenAsync("");
        await admin.SeesAsync("Healthy: 3 of 3 replicas serve, and 4 of 4 silos answer");
        await Expect(admin.Row("silo-2").Locator("td").Nth(5)).ToContainTextAsync("acceptor here");
        await Expect(admin.Row("silo-2").Locator("td").Nth(2)).ToHaveTextAsync("member");
        await UnderLoadAsync(async () =>
        {
            await Expect(admin.Row("visits/today")).ToContainTextAsync("about");
            await Expect(admin.Main).ToContainTextAsync(new Regex(@"applied\s+[1-9]"));
            await Task.Delay(Environment.GetEnvironmentVariable("CASPAXOS_SCREENSHOTS") is null ? 0 : 20_000);
            await admin.CheckPicturedAsync("cluster");
        });
        await admin.FillAsync("Reason", "half typed");

        var clock = System.Diagnostics.Stopwatch.StartNew();
        await cluster.Silos.Silos[2].KillAsync();
        await admin.SeesAsync("Replica 2 is down");

        output.WriteLine($"The page showed the dead slot after {clock.Elapsed.TotalSeconds:N2} s.");
        await Expect(admin.Page.Locator(":focus")).ToHaveValueAsync("half typed");
        await Expect(admin.Page.Locator(".notice.degraded").First).ToContainTextAsync("Degraded: 2 of 3");
        await Expect(admin.Page.Locator("tr:has(.badge.bad:text-is('down'))")).ToContainTextAsync("unknown");
        await admin.CheckAsync("degraded");
        Assert.DoesNotMatch(@"(Orleans|System)\.\w+\.", await admin.Main.InnerHTMLAsync());
        await using var tenant = await cluster.OpenAsync("cluster", ConsoleCluster.Tenant);
        await tenant.SeesAsync("Evictions");
        Assert.DoesNotMatch("silo-|web-0|127.0.0.1", await tenant.Main.InnerHTMLAsync());
        await cluster.PutAsync("lagging", "new");
        await admin.Page.GotoAsync("register?key=lagging");
        await admin.SeesAsync("no answer");
        await cluster.Silos.Silos[2].RestartAsync();
        await Expect(admin.Row("behind")).ToBeVisibleAsync();
        await admin.CheckPicturedAsync("behind");
        await admin.PressAsync("Repair", "now hold the current record");
        await Expect(admin.Row("current")).ToHaveCountAsync(3);
    }

    [Fact]
    public async Task A_change_of_the_members_has_a_dry_run_and_progress_and_can_be_aborted()
    {
        await Task.WhenAll(Enumerable.Range(0, 600).Select(i => cluster.PutAsync($"ballast/{i}", "")));
        await using var admin = await cluster.OpenAsync("cluster", console: $"{cluster.Silos.HttpUrls[0]}console/");
        await admin.SeesAsync("Healthy");
        await admin.FillAsync("Replica that leaves", "2");
        await admin.FillAsync("Registers a second", "1");
        await admin.PressAsync("Dry run", "Nothing was changed yet");
        await admin.CheckAsync("plan");

        await admin.PressAsync("Begin the change", "A change by ada is under way");
        await admin.CheckAsync("change");
        await admin.PressAsync("Abort the change", "Replicas");

        await Expect(admin.Page.Locator("table:has-text('member')").First.Locator(admin.Row("member")))
            .ToHaveCountAsync(3);
        Assert.Contains("ada requested a change of the members, 'abort'", cluster.Silos.Silos[0].ReadLog());
    }

    [Fact]
    public async Task A_register_is_found_followed_edited_against_a_rival_and_deleted()
    {
        await cluster.PutAsync("basket/ada", """{"items":["apples"],"paid":false}""");
        await using var admin = await cluster.OpenAsync("registers");
        await admin.FillAsync("Exact key", "basket/ada");
        await admin.PressAsync("Open", "\"paid\": false");
        await cluster.PutAsync("basket/ada", """{"items":["apples","pears"],"paid":false}""");
        await admin.SeesAsync("pears");
        await admin.CheckAsync("register");
        await admin.PressAsync("Hex", "7b 22 69");

        await admin.PressAsync("Edit", "This is base64");
        await admin.CheckAsync("edit");
        await admin.FillAsync("Value", """{"items":["apples","plums"],"paid":false}""");
        await admin.Page.GetByLabel("base64").CheckAsync();
        await admin.PressAsync("Review", "not a valid Base-64");
        await admin.Page.GetByLabel("base64").UncheckAsync();
        await admin.PressAsync("Review", "Expected ETag");
        await Expect(admin.Page.Locator("del, ins")).ToHaveTextAsync(["pears", "plums"]);
        await cluster.PutAsync("basket/ada", """{"items":["apples","figs"],"paid":false}""");
        await admin.PressAsync("Save", "nothing was saved");
        await Expect(admin.Page.Locator("del, ins")).ToHaveTextAsync(["figs", "plums"]);
        await admin.CheckAsync("review");
        await admin.PressAsync("Save over their change", "at version 4");
        await admin.Page.ReloadAsync();
        await admin.SeesAsync("already had this value");

        await admin.PressAsync("Delete", "Delete version 4");
        await cluster.PutAsync("basket/ada", "rival");
        await admin.PressAsync("Delete version 4", "Refused");
        await admin.PressAsync("Delete", "Delete version 5");
        await admin.PressAsync("Delete version 5", "does not exist");
        await admin.PressAsync("Create", "This is base64");
    }

    [Fact]
    public async Task The_way_back_to_the_editor_hides_no_conflict_and_a_notice_ends_with_its_version()
    {
        await cluster.PutAsync("back", "first");
        await using var admin = await cluster.OpenAsync("edit?key=back");
        await admin.FillAsync("Value", "mine");
        await admin.PressAsync("Review", "Expected ETag");
        await cluster.PutAsync("back", "theirs");

        await admin.Page.GoBackAsync();
        await Expect(admin.Page.Locator("textarea")).ToHaveValueAsync("mine");
        await admin.PressAsync("Review", "Somebody has changed the register");
        await admin.FillAsync("Value", "theirs and mine");
        await admin.PressAsync("Review", "6 → 15 bytes");
        await admin.PressAsync("Save over their change", "at version 3");
        await admin.Page.WaitForLoadStateAsync();
        await cluster.PutAsync("back", "elsewhere");

        await admin.SeesAsync("elsewhere");
        await Expect(admin.Main).Not.ToContainTextAsync("Applied");
    }

    [Fact]
    public async Task An_edit_keeps_every_byte_also_of_a_value_of_one_mebibyte()
    {
        var large = System.Security.Cryptography.RandomNumberGenerator.GetBytes(1024 * 1024);
        await using var admin = await cluster.OpenAsync("registers", console: $"{cluster.Silos.HttpUrls[0]}console/");
        string[] texts =
            ["\n\nü &lt;\n", "\uFEFF\r\na\r\n", "a\r\nb\nc\r", "👩\u200D👧 e\u0301\u200C\u202E\uF900", "a\r\nb\0"];
        foreach (var value in texts.Select(Encoding.UTF8.GetBytes).Append(large))
        {
            await cluster.PutAsync("bytes", value);
            await admin.Page.GotoAsync("edit?key=bytes");
            await Expect(admin.Page.GetByLabel("base64")).ToBeCheckedAsync(new() { Checked = value.Contains((byte)0) });

            await admin.PressAsync("Review", "The value is unchanged");
            await admin.PressAsync("Save", "Applied");

            Assert.Equal(value, await cluster.ReadAsync("bytes"));
        }

        await admin.SeesAsync("more bytes");
        var download = await admin.Page.RunAndWaitForDownloadAsync(() => admin.Control("Download").ClickAsync());
        Assert.Equal(large, await File.ReadAllBytesAsync(await download.PathAsync()));
    }

    [Fact]
    public async Task A_state_in_parts_shows_its_size_and_its_beginning_and_is_downloaded_whole()
    {
        var text = $"the beginning {new string('ü', 600_000)} the end";
        await cluster.Get<global::Orleans.Storage.IGrainStorage>()
            .WriteStateAsync("state", GrainId.Create("large", "one"), new GrainState<string>(text));
        var key = (await cluster.Registers.ListAllAsync(new ListQuery("grains/")).ToListAsync())
            .Single(one => one.Key.Text.Contains("/large/", StringComparison.Ordinal)).Key;

        await using var admin = await cluster.OpenAsync($"register?key={Uri.EscapeDataString(key.Text)}");

        await admin.SeesAsync("parts. Below is the beginning.");
        await admin.SeesAsync("\"the beginning");
        var download = await admin.Page.RunAndWaitForDownloadAsync(() => admin.Control("Download").ClickAsync());
        Assert.EndsWith(" the end\"", await File.ReadAllTextAsync(await download.PathAsync()));
    }

    [Fact]
    public async Task A_hundred_thousand_registers_are_browsed_page_by_page()
    {
        await using var admin = await cluster.OpenAsync("registers");
        var many = new ParallelOptions { MaxDegreeOfParallelism = 512 };
        await Parallel.ForAsync(0, 100_000, many, async (i, _) => await cluster.PutAsync($"order/{i:00000}", ""));
        await Task.WhenAll(
            Enumerable.Range(50, 200).Select(i => cluster.Registers.DeleteAsync(new($"order/{i:00000}"))));

        await admin.FillAsync("Prefix", "order/");
        await admin.PressAsync("Browse", "order/00049");
        await admin.PressAsync("Next page", "order/00250");
        await Expect(admin.Row("order/")).ToHaveCountAsync(50);
        await admin.Page.GotoAsync("registers?prefix=order/&after=order/99939");
        await admin.PressAsync("Next page", "order/99999");

        await Expect(admin.Row("order/")).ToHaveCountAsync(10);
        await Expect(admin.Control("Next page")).ToHaveCountAsync(0);
        await admin.CheckAsync("registers");
    }

    [Fact]
    public async Task A_grain_is_found_by_its_class_and_its_id_with_its_state_and_its_reminder()
    {
        await cluster.Get<IGrainFactory>().GetGrain<IBasketGrain>(42).FillAsync("quinces");
        await using var admin = await cluster.OpenAsync("grains");
        await admin.PressAsync("basket", "42 (stored as 2A)");
        foreach (var (tab, found) in new[] { ("Reminders", "quinces"), ("States", "items") })
        {
            await admin.PressAsync(tab, tab);
            await admin.FillAsync("Grain type", nameof(BasketGrain));
            await admin.FillAsync("Id", "42");
            await admin.PressAsync("Find", found);
            await admin.CheckAsync(tab.ToLowerInvariant());
        }

        await admin.PressAsync("items", "[ \"quinces\" ]");
        await Expect(admin.Control("Edit")).ToHaveCountAsync(0);
        await admin.Page.GotoAsync("membership");
        await Expect(admin.Row("web-0")).ToContainTextAsync("active");
        await admin.CheckAsync("membership");
    }

    [Fact]
    public async Task Locks_are_shown_with_their_waiters_and_an_election_changes_hands()
    {
        await using Coordinator one = NewProcess("worker-1"), two = NewProcess("worker-2");
        var (leader, next) = (await one.CampaignAsync("scheduler", "east"), two.CampaignAsync("scheduler", "west"));
        await using var upload = await two.AcquireAsync("uploads", new() { HoldersMax = 5 });
        await using var admin = await cluster.OpenAsync("coordination");
        var cells = admin.Row("scheduler").Locator("td");
        await Expect(cells).ToHaveTextAsync(
            ["scheduler", "election", "east (worker-1)", $"{leader.Token.Number}", "west (worker-2)"]);
        await admin.SeesAsync("semaphore of 5");
        await admin.CheckAsync("coordination");

        await leader.DisposeAsync();

        await Expect(cells.Nth(3)).ToHaveTextAsync($"{(await next).Token.Number}");
    }

    [Fact]
    public async Task A_put_and_a_read_are_drawn_with_their_messages()
    {
        await using var admin = await cluster.OpenAsync("operation");
        await admin.FillAsync("Key to overwrite", "greeting");
        await admin.FillAsync("New value", "hello");

        await admin.PressAsync("Put", "0 → 5 bytes");
        await admin.CheckAsync("put");
        await admin.PressAsync("Create", "Applied");

        await Expect(admin.Main).ToContainTextAsync(
            new Regex(@"to Replica 2: prepare (\d+\.\w{8}).*promised.*accept \1.*accepted.*Proposer to You: applied"));
        Assert.Equal("hello", Encoding.UTF8.GetString(await cluster.ReadAsync("greeting")));
        await admin.CheckPicturedAsync("operation");
        await admin.Page.ReloadAsync();
        await admin.SeesAsync("Refused");
        await admin.PressAsync("Operation", "Key to read");
        await admin.FillAsync("Key to read", "greeting");
        await admin.PressAsync("Read", "Proposer to Replica 0: read");
    }

    [Fact]
    public async Task Markup_in_keys_values_names_and_errors_stays_text()
    {
        var (text, key) = (Uri.EscapeDataString(Hostile), $"{Hostile}/../\0\r\n\u202e?#%41+{new string('x', 800)}");
        await cluster.PutAsync(key, Hostile);
        await cluster.Get<IGrainFactory>().GetGrain<IBasketGrain>(666).FillAsync(Hostile);
        await using var process = NewProcess(Hostile);
        await using var held = await process.CampaignAsync(Hostile, Hostile);
        await using var admin = await cluster.OpenAsync($"registers?prefix={text}");
        await Expect(admin.Page.GetByLabel("Prefix")).ToHaveValueAsync(Hostile);
        await admin.Page.Locator("td a").ClickAsync();
        await Expect(admin.Page.Locator("pre")).ToHaveTextAsync(Hostile);
        await admin.SeesAsync(@"\u202e");
        await admin.CheckAsync("hostile");
        await admin.PressAsync("Edit", "This is base64");
        await Expect(admin.Page.Locator("textarea")).ToHaveValueAsync(Hostile);

        await admin.Page.Locator("main form").EvaluateAsync("(form, etag) => form.action += etag", text);
        await admin.PressAsync("Review", $"{Hostile}' is not an ETag");
        foreach (var page in new[] { "coordination", "reminders", $"operation?key={text}" })
        {
            await admin.Page.GotoAsync(page);
            await admin.SeesAsync(Hostile);
            await Expect(admin.Page.Locator("main img, main script")).ToHaveCountAsync(0);
        }
    }

    private Coordinator NewProcess(string owner) =>
        new(cluster.Registers, new() { Owner = owner, SessionDuration = TimeSpan.FromMinutes(10) });

    private async Task UnderLoadAsync(Func<Task> look)
    {
        var looking = look();
        await Task.Run(async () =>
        {
            for (; !looking.IsCompleted; await Task.Delay(20))
            {
                await Task.WhenAll(Enumerable.Range(0, 16).Select(
                    i => cluster.Registers.IncrementAsync(
                        new(i < 8 ? "visits/today" : $"visits/{Random.Shared.Next(999)}"))));
            }
        });
        await looking;
    }
}
