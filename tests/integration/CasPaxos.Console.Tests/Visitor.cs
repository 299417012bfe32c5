using System.Collections.Concurrent;
using CasPaxos.Testing;
using Deque.AxeCore.Playwright;
using Microsoft.Playwright;

namespace CasPaxos.Console.Tests;

/// <summary>
/// A person with a browser. At the end, the test fails if a page had a script error, broke its security policy, or
/// asked for a file from elsewhere.
/// </summary>
internal sealed class Visitor : IAsyncDisposable
{
    private const int PatienceMilliseconds = 120_000;

    /// <summary>The navigation and the head of a table are one label each, so that a new item changes them.</summary>
    private const string ReadLabels = """
        () => {
            const text = one => one.innerText.replace(/\s+/g, ' ').trim();
            const all = selector => [...document.querySelectorAll(selector)];
            const rows = all('nav, thead tr').map(row => [...row.querySelectorAll('a, th')].map(text).join(' | '));
            const others = all('h1, h2, h3, label, button, figcaption strong, figcaption.hint').map(text);
            return [...new Set([...rows, ...others])].filter(Boolean);
        }
        """;

    private readonly ConcurrentQueue<string> _problems = [];

    public Visitor(IPage page, string console)
    {
        Page = page;
        page.SetDefaultTimeout(PatienceMilliseconds);
        SetDefaultExpectTimeout(PatienceMilliseconds);
        page.PageError += (_, error) => _problems.Enqueue(error);
        page.Request += (_, request) => Note(!request.Url.StartsWith(console, StringComparison.Ordinal), request.Url);
        page.Console += (_, message) => Note(message.Text.Contains("Content Security Policy"), message.Text);
    }

    public IPage Page { get; }

    public ILocator Main => Page.GetByRole(AriaRole.Main);

    /// <summary>Finds a link or a button as a screen reader does.</summary>
    public ILocator Control(string name) => Page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true })
        .Or(Page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true }));

    public ILocator Row(string text) => Page.GetByRole(AriaRole.Row).Filter(new() { HasText = text });

    public Task FillAsync(string label, string text) =>
        Page.GetByRole(AriaRole.Textbox, new() { Name = label }).FillAsync(text);

    /// <summary>Uses a control with the keyboard, and waits for a text on the next page.</summary>
    public async Task PressAsync(string control, string expected)
    {
        await Control(control).PressAsync("Enter");
        await SeesAsync(expected);
    }

    public Task SeesAsync(string text) => Expect(Main).ToContainTextAsync(text);

    /// <summary>
    /// Checks that the page is accessible and fits its window: light and wide, then dark and as narrow as a phone. If
    /// CASPAXOS_SCREENSHOTS names a folder, it also saves both pictures there.
    /// </summary>
    public async Task CheckAsync(string name)
    {
        await Page.WaitForLoadStateAsync();
        (ColorScheme, int, string)[] windows = [(ColorScheme.Dark, 360, "-phone"), (ColorScheme.Light, 1280, "")];
        foreach (var (scheme, width, suffix) in windows)
        {
            await Page.EmulateMediaAsync(new() { ColorScheme = scheme });
            await Page.SetViewportSizeAsync(width, 720);
            if (Environment.GetEnvironmentVariable("CASPAXOS_SCREENSHOTS") is { } folder)
            {
                await Page.ScreenshotAsync(
                    new() { Path = Path.Combine(folder, $"{name}{suffix}.png"), FullPage = true });
            }

            var violations = (await Page.RunAxe()).Violations;
            Array.ForEach(violations, one => _problems.Enqueue($"{name}{suffix}: {one.Help}: {one.Nodes[0].Html}"));
            Note(await Page.EvaluateAsync<int>("document.documentElement.scrollWidth") > width, $"{name} is too wide");
        }
    }

    /// <summary>
    /// Checks a page that the manual has a picture of. The page must still have the labels that it had in the picture.
    /// </summary>
    public async Task CheckPicturedAsync(string name)
    {
        await Page.WaitForLoadStateAsync();
        var labels = await Page.EvaluateAsync<string[]>(ReadLabels);
        await CheckAsync(name);
        if (Environment.GetEnvironmentVariable("CASPAXOS_SCREENSHOTS") is { } folder)
        {
            await File.WriteAllLinesAsync(Path.Combine(folder, $"{name}.txt"), labels);
            return;
        }

        // Earlier tests on the same cluster may have given the page further sections, such as a history.
        var pictured = await File.ReadAllLinesAsync(Checkout.PathOf("docs", "images", $"{name}.txt"));
        var gone = string.Join('\n', pictured.Except(labels));
        Assert.NotEmpty(pictured);
        Note(gone is not "", $"docs/images/{name}.png is stale. Run scripts/screenshots.sh. It has:\n{gone}");
    }

    public async ValueTask DisposeAsync()
    {
        await Page.CloseAsync();
        Assert.True(_problems.IsEmpty, string.Join('\n', _problems));
    }

    private void Note(bool isProblem, string text)
    {
        if (isProblem)
        {
            _problems.Enqueue(text);
        }
    }
}
