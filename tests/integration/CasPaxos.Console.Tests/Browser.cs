using Microsoft.Playwright;

namespace CasPaxos.Console.Tests;

/// <summary>Chromium. It starts with the first visitor.</summary>
internal sealed class Browser : IAsyncDisposable
{
    private static readonly string? Chromium = new[]
    {
        Environment.GetEnvironmentVariable("CASPAXOS_CHROMIUM"), "/usr/bin/chromium", "/usr/bin/google-chrome",
    }.FirstOrDefault(File.Exists);

    private IPlaywright? _playwright;
    private IBrowser? _browser;

    /// <summary>Opens a page of a console in a new profile, and signs in with the keyboard.</summary>
    public async Task<Visitor> OpenAsync(string page, string? token, string console)
    {
        const string Missing = "Chromium is missing: apt-get install chromium, or set CASPAXOS_CHROMIUM.";
        Assert.SkipWhen(Chromium is null && Environment.GetEnvironmentVariable("CI") is null, Missing);
        _playwright ??= await Playwright.CreateAsync();
        _browser ??= await _playwright.Chromium.LaunchAsync(
            new() { ExecutablePath = Chromium ?? throw new InvalidOperationException(Missing) });
        var visitor = new Visitor(await _browser.NewPageAsync(new() { BaseURL = console }), console);
        await visitor.Page.GotoAsync(page);
        if (token is not null)
        {
            await Expect(visitor.Page.GetByLabel("Token", new() { Exact = true })).ToBeFocusedAsync();
            await visitor.Page.Keyboard.InsertTextAsync(token);
            await visitor.Page.Keyboard.PressAsync("Enter");
            await Expect(visitor.Control("Sign out")).ToBeVisibleAsync();
        }

        return visitor;
    }

    public async ValueTask DisposeAsync()
    {
        await (_browser?.CloseAsync() ?? Task.CompletedTask);
        _playwright?.Dispose();
    }
}
