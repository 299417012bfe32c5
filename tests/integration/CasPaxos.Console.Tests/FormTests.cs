using System.Net;
using System.Text;
using System.Text.RegularExpressions;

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
        var again = await PressAsync(review, "Edit again");
        var second = await PressAsync(again, "Review", ("value", "mine"));

        Assert.Contains("Somebody has changed the register", review.Markup);
        Assert.DoesNotContain(">Save<", review.Markup);
        Assert.Contains("\nmine</textarea>", again.Markup);
        Assert.Contains("Somebody has changed the register", second.Markup);
        Assert.Equal("theirs", await ReadAsync("forms/edit"));
        var saved = await PressAsync(second, "Save over their change");
        Assert.Matches("<div data-passing><p[^>]*>Applied. This left the register at version 3", saved.Markup);
        Assert.Equal("mine", await ReadAsync("forms/edit"));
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

    private async Task<Shown> SignInAsync(string page) =>
        await PressAsync(await GetAsync(new(page, UriKind.Relative)), "Sign in", ("token", ConsoleCluster.Admin));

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
