using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Playwright;

namespace CasPaxos.Queries.Tests;

[Trait("Category", "Slow")]
public sealed class SamplePageTests
{
    [Fact]
    public async Task The_page_of_the_bank_searches_and_sums_its_accounts()
    {
        var chromium = Environment.GetEnvironmentVariable("CASPAXOS_CHROMIUM") ?? "/usr/bin/chromium";
        Assert.SkipWhen(
            !File.Exists(chromium) && Environment.GetEnvironmentVariable("CI") is null,
            "Chromium is missing: apt-get install chromium, or set CASPAXOS_CHROMIUM.");
        using var folder = new TemporaryFolder("caspaxos-bank-");
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{FreePorts.Next()}") };
        Uri[] nodes = [new($"http://127.0.0.1:{FreePorts.Next()}")];
        var settings = TestNodes.SettingsOf(nodes, 0, folder.PathOf("data"));
        (settings["SiloPort"], settings["GatewayPort"]) = ($"{FreePorts.Next()}", "0");
        var built = Path.GetRelativePath(Path.Combine(AppContext.BaseDirectory, "../../.."), AppContext.BaseDirectory);
        var program = Checkout.PathOf("samples", "Bank", built, "CasPaxos.Samples.Bank.dll");
        await using var bank = SiloProcess.Start(
            settings, folder.PathOf("log"), $"--urls {http.BaseAddress}", null, program);
        await bank.WaitUntilListeningAsync(nodes[0]);
        await TestNodes.InitializeAsync(nodes);
        await bank.WaitUntilListeningAsync(http.BaseAddress);
        foreach (var (owner, amount) in ((string, int)[])[("ada", 1000), ("ada", 200), ("\"><b>adam", 30), ("bob", 4)])
        {
            var deposit = $"accounts/{Uri.EscapeDataString(owner)}/deposits/{Guid.NewGuid()}?amount={amount}";
            (await http.PutAsync(deposit, content: null)).EnsureSuccessStatusCode();
        }

        using var playwright = await Playwright.CreateAsync();
        await using var browser = await playwright.Chromium.LaunchAsync(new() { ExecutablePath = chromium });
        var page = await browser.NewPageAsync();
        Assertions.SetDefaultExpectTimeout(60_000);
        await page.GotoAsync($"{http.BaseAddress}");

        await SearchAsync("ada", "Accounts: 2. Total balance: 1,230.", "ada", "\"><b>adam");
        await SearchAsync("\">%", "Accounts: 0. Total balance: 0.");
        await SearchAsync("", "Accounts: 3. Total balance: 1,234.", "ada", "\"><b>adam", "bob");

        async Task SearchAsync(string text, string summary, params string[] owners)
        {
            await page.GetByLabel("Owner").FillAsync(text);
            await page.GetByRole(AriaRole.Button).ClickAsync();
            await Assertions.Expect(page.GetByRole(AriaRole.Status)).ToHaveTextAsync(summary);
            await Assertions.Expect(page.GetByRole(AriaRole.Rowheader)).ToHaveTextAsync(owners);
            Assert.Equal(text, await page.GetByLabel("Owner").InputValueAsync());
        }
    }
}
