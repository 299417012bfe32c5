using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>The forms that change a register, over HTTP and without a browser.</summary>
[Collection(nameof(ConsoleCluster))]
public sealed partial class FormTests(ConsoleCluster cluster) : IDisposable
{
    private readonly HttpClient _http =
        new() { BaseAddress = new(cluster.Url), Timeout = TimeSpan.FromMinutes(3) };

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task An_editor_that_is_loaded_again_keeps_the_ETag_of_its_text()
    {
        await cluster.PutAsync("forms/edit", "first");
        var editor = await SignInAsync("edit?key=forms%2Fedit");
        await cluster.PutAsync("forms/edit", "theirs");

        // On the way back, a browser loads the address again, and restores the text.
        var review = await PressAsync(await GetAsync(editor.Address), "Review", ("value", "mine"));
        var second = await PressAsync(review, "Review", ("value", "mine"));

        Assert.Contains("Somebody has changed the register", review.Markup);
        Assert.DoesNotContain(">Save<", review.Markup);
        Assert.Contains("\nmine</textarea>", review.Markup);
        Assert.Contains("Somebody has changed the register", second.Markup);
        Assert.Equal("theirs", await ReadAsync("forms/edit"));
        var saved = await PressAsync(second, "Save over their change", ("value", "theirs and mine"));
        Assert.Matches("<div data-passing><p[^>]*>Applied. This left the register at version 3", saved.Markup);
        Assert.Equal("theirs and mine", await ReadAsync("forms/edit"));
    }

    [Fact]
    public async Task A_save_and_a_put_keep_the_deadline_of_a_register()
    {
        var expiring = cluster.Registers.WithTimeToLive(TimeSpan.FromDays(1));
        await Eventually.HoldsAsync(
            async () => await expiring.PutAsync(new("forms/ttl"), new byte[] { 65 }) is Outcome.Applied);

        await PressAsync(await PressAsync(await SignInAsync("edit?key=forms%2Fttl"), "Review", ("value", "B")), "Save");
        var put = await PressAsync(await GetAsync("operation"), "Put", ("key", "forms/ttl"), ("value", "C"));
        await PressAsync(put, Regex.Match(put.Markup, @"Overwrite version \d+").Value);

        Assert.Equal("C", await ReadAsync("forms/ttl"));
        Assert.NotNull(((Outcome.Applied)await cluster.Registers.GetAsync(new("forms/ttl"))).TimeToLive);
    }

    [Theory]
    [InlineData(70)]
    [InlineData(3000)]
    public async Task A_review_marks_only_the_words_that_differ(int count)
    {
        var lines = Enumerable.Range(0, count).Select(static i => $"line {i} is <b>old</b>").ToArray();
        await cluster.PutAsync("forms/diff", string.Join('\n', lines));
        lines[1] = "line 1 is <b>new</b>";
        lines[^2] += " too";

        var review =
            await PressAsync(await SignInAsync("edit?key=forms%2Fdiff"), "Review", ("value", string.Join('\n', lines)));

        Assert.Equal(
            ["<del>old</del>", "<ins>new</ins>", "<ins> too</ins>"],
            Regex.Matches(review.Markup, "<(del|ins)>[^<]*</(del|ins)>").Select(static mark => mark.Value));
        Assert.DoesNotContain("<b>", review.Markup);
    }

    [Theory]
    [InlineData("one\r\ntwo\r\n")]
    [InlineData("one\r\nmixed\nlone\rtwo")]
    [InlineData("\uFEFFone\r\n<CR> two")]
    [InlineData("👩\u200D👧 می\u200Cخواهم \u202E two")]
    public async Task Text_is_edited_as_text_and_keeps_all_other_bytes(string value)
    {
        await cluster.PutAsync("forms/text", value);
        var editor = await SignInAsync("edit?key=forms%2Ftext");
        var shown = Regex.Match(editor.Markup, "(?s)<textarea[^>]*>\n(.*)</textarea>").Groups[1].Value;

        var sent = WebUtility.HtmlDecode(shown).Replace("two", "2").Replace("\n", "\r\n"); // As a browser does.
        await PressAsync(await PressAsync(editor, "Review", ("value", sent)), "Save");

        Assert.Equal(Encoding.UTF8.GetBytes(value.Replace("two", "2")), await cluster.ReadAsync("forms/text"));
    }

    [Fact]
    public async Task Keys_that_differ_in_white_space_look_different_and_each_is_found_again()
    {
        string[] keys = ["ws/a b", "ws/a  b", "ws/a b ", "ws/a\tb", "ws/a\r\nb", "ws/a\u00A0b", "ws/a\u200Cb", "ws/ab"];
        await Task.WhenAll(keys.Select(key => cluster.PutAsync(key, "")));

        var names = Regex.Matches((await SignInAsync("registers?prefix=ws/")).Markup, "\"register\\?[^>]*>([^<]*)<")
            .Select(static link => WebUtility.HtmlDecode(link.Groups[1].Value))
            .Select(static name => Regex.Replace(name, @"\s+|\u200C", " ").Trim());

        Assert.Equal(keys.Length, names.Distinct().Count());
        foreach (var key in keys.Select(Uri.EscapeDataString))
        {
            var field = Regex.Match((await GetAsync($"registers?prefix={key}")).Markup, "\"prefix\" value=\"([^\"]*)");
            var typed = WebUtility.HtmlDecode(field.Groups[1].Value).ReplaceLineEndings("");
            Assert.Contains($"key={key}\"", (await GetAsync($"registers?prefix={Uri.EscapeDataString(typed)}")).Markup);
        }
    }

    [Theory]
    [InlineData("cluster", "Dry run", "remove", "<two>", "reason")]
    [InlineData("operation", "Put", "key", "membership/<a>", "value")]
    public async Task A_form_with_a_mistake_comes_back_with_its_input(
        string page, string button, string field, string mistake, string other)
    {
        var refusal = await PressAsync(await SignInAsync(page), button, (field, mistake), (other, "\"kept\""));

        Assert.Contains("notice bad\" role", refusal.Markup);
        Assert.Contains($"name=\"{field}\" value=\"{WebUtility.HtmlEncode(mistake)}\"", refusal.Markup);
        Assert.Contains($"name=\"{other}\" value=\"&quot;kept&quot;\"", refusal.Markup);
    }

    [Theory]
    [InlineData("registers?after=*&prefix=*")]
    [InlineData("register?key=*")]
    [InlineData("operation?key=*")]
    [InlineData("coordination?after=*&name=*")]
    [InlineData("reminders?type=*")]
    [InlineData("history?type=a&id=b&at=*")]
    public async Task A_search_with_a_mistake_comes_back_with_its_input(string address)
    {
        var tooLong = new string('x', 1100);

        var refusal = await SignInAsync(address.Replace("*", tooLong));

        Assert.Contains("<h1>Invalid input</h1>", refusal.Markup);
        Assert.Contains($"value=\"{tooLong}\"", refusal.Markup);
    }

    [Theory]
    [InlineData(ConsoleCluster.Tenant, "cluster registers operation")]
    [InlineData(ConsoleCluster.Operator, "cluster membership")]
    [InlineData(ConsoleCluster.Admin, "cluster registers grains coordination streams operation reminders membership")]
    public async Task A_token_gets_the_tabs_and_buttons_that_its_rights_allow(string token, string allowed)
    {
        await SignInAsync("cluster", token);

        List<string> tabs = ["cluster"];
        for (var i = 0; i < tabs.Count; i++)
        {
            var page = await _http.GetStringAsync(tabs[i]);
            tabs = [.. tabs.Union(Regex.Matches(page, "<a href=\"([a-z]+)\"").Select(tab => tab.Groups[1].Value))];
            Assert.True(token == ConsoleCluster.Admin || !page.Contains(">Put<"), tabs[i]);
        }

        Assert.Equal(allowed, string.Join(' ', tabs));
    }

    [Fact]
    public async Task A_put_needs_a_confirmation_of_the_state_that_it_overwrites()
    {
        await cluster.PutAsync("forms/put", "precious");
        var page = await SignInAsync("operation");

        var empty = await PressAsync(page, "Put", ("key", "forms/put"), ("value", ""));

        Assert.Contains("<del>precious</del>", empty.Markup);
        Assert.Equal("precious", await ReadAsync("forms/put"));
        var filled = await PressAsync(page, "Put", ("key", "forms/put"), ("value", "new"));
        Assert.Contains("Applied", (await PressAsync(filled, "Overwrite version 1")).Markup);
        Assert.Contains("Refused", (await PressAsync(empty, "Overwrite version 1")).Markup);
        Assert.Equal("new", await ReadAsync("forms/put"));
    }

    [Fact]
    public async Task A_form_of_a_sign_in_that_has_ended_says_that_nothing_was_saved()
    {
        await cluster.PutAsync("forms/late", "first");
        var review = await PressAsync(await SignInAsync("edit?key=forms%2Flate"), "Review", ("value", "mine"));
        await PressAsync(review, "Sign out");

        var refusal = await PressAsync(review, "Save");
        var next = await PressAsync(refusal, "Sign in", ("token", ConsoleCluster.Admin));

        Assert.Contains("nothing was saved", refusal.Markup);
        Assert.EndsWith("/register?key=forms%2Flate", next.Address.AbsoluteUri);
        Assert.Contains("nothing was saved", (await PressAsync(review, "Save")).Markup);
        Assert.Equal("first", await ReadAsync("forms/late"));
    }

    private static async Task<Shown> ShowAsync(Task<HttpResponseMessage> request)
    {
        using var answer = await request;
        return new(answer.RequestMessage!.RequestUri!, await answer.Content.ReadAsStringAsync());
    }

    [GeneratedRegex("""<form method="post" action="([^"]*)".*?</form>""", RegexOptions.Singleline)]
    private static partial Regex Forms();

    [GeneratedRegex("""type="hidden" name="(\w+)" value="([^"]*)">""")]
    private static partial Regex HiddenFields();

    private async Task<string> ReadAsync(string key) => Encoding.UTF8.GetString(await cluster.ReadAsync(key));

    private Task<Shown> GetAsync(Uri address) => ShowAsync(_http.GetAsync(address));

    private Task<Shown> GetAsync(string page) => GetAsync(new Uri(page, UriKind.Relative));

    private async Task<Shown> SignInAsync(string page, string token = ConsoleCluster.Admin) =>
        await PressAsync(await GetAsync(page), "Sign in", ("token", token));

    /// <summary>Sends the form that has a button, with its hidden fields and those that the visitor types.</summary>
    private async Task<Shown> PressAsync(Shown page, string button, params (string Name, string Value)[] typed)
    {
        var form = Assert.Single(Forms().Matches(page.Markup), one => one.Value.Contains($">{button}</button>"));
        var own = Regex.Match(form.Value, $"""formaction="([^"]*)">{button}<""");
        var fields = HiddenFields().Matches(form.Value).ToDictionary(
            static field => field.Groups[1].Value, static field => WebUtility.HtmlDecode(field.Groups[2].Value));
        Array.ForEach(typed, field => fields[field.Name] = field.Value);
        using var content = new FormUrlEncodedContent(fields);
        var action = WebUtility.HtmlDecode((own.Success ? own : form).Groups[1].Value);
        return await ShowAsync(_http.PostAsync(new Uri(page.Address, action), content));
    }

    private sealed record Shown(Uri Address, string Markup);
}
