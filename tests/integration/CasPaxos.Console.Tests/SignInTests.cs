using System.Net;
using System.Net.Http.Headers;
using Microsoft.Extensions.Configuration;
using Microsoft.Playwright;

namespace CasPaxos.Console.Tests;

/// <summary>Who may see and do what.</summary>
[Collection(nameof(ConsoleCluster))]
public sealed class SignInTests(ConsoleCluster cluster)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_cookie_is_closed_to_scripts_and_other_sites_and_is_useless_after_signing_out()
    {
        await using var admin = await cluster.OpenAsync("registers", token: null);
        await admin.Page.GetByLabel("Token").FillAsync("wrong");
        await admin.PressAsync("Sign in", "The token is unknown");
        await admin.CheckAsync("sign-in");
        await admin.Page.Locator("form").EvaluateAsync("form => form.action = 'sign-in?next=//elsewhere.example'");
        await admin.Page.GetByLabel("Token").FillAsync(ConsoleCluster.Admin);
        await admin.PressAsync("Sign in", "replicas serve");
        var cookie = (await admin.Page.Context.CookiesAsync()).Single();
        Assert.Equal(
            (true, SameSiteAttribute.Strict, "/ops/console/"), (cookie.HttpOnly, cookie.SameSite, cookie.Path));
        var stolen = ("Cookie", $"{cookie.Name}={cookie.Value}");
        Assert.Equal(HttpStatusCode.OK, await GetAsync($"{cluster.Url}cluster", stolen));

        await admin.PressAsync("Sign out", "Token");

        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync($"{cluster.Url}cluster", stolen));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_form_needs_its_proof_and_must_come_from_the_console()
    {
        await using var admin = await cluster.OpenAsync("operation");
        const string Save = "save?key=forged&etag=absent";

        Assert.Equal(403, await PostAsync(admin, Save, proof: ""));
        Assert.Equal(403, await PostAsync(admin, Save, header: ("Origin", "http://127.0.0.1:1")));
        Assert.Equal(403, await PostAsync(admin, Save, header: ("Sec-Fetch-Site", "same-site")));
        Assert.Equal(403, await PostAsync(admin, "save?key=membership/a&etag=absent"));
        Assert.Equal(403, (await admin.Page.APIRequest.GetAsync("download?key=%00configuration")).Status);
        Assert.Empty(await cluster.ReadAsync("forged"));
        Assert.Equal(200, await PostAsync(admin, Save));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_tenant_sees_only_its_keys_and_no_names_and_changes_nothing()
    {
        await cluster.PutAsync("shop/a", "visible");
        await using var tenant = await cluster.OpenAsync("cluster", ConsoleCluster.Tenant);
        await tenant.SeesAsync("Silo 1");
        Assert.DoesNotMatch("silo-|127.0.0.1|visits/|Dry run", await tenant.Main.InnerHTMLAsync());

        await tenant.PressAsync("Registers", "shop/a");
        await tenant.PressAsync("shop/a", "visible");

        Assert.DoesNotMatch("Edit|ballot", await tenant.Main.InnerHTMLAsync());
        foreach (var action in "edit review save delete repair operation put change abort".Split(' '))
        {
            Assert.Equal((action, 403), (action, await PostAsync(tenant, $"{action}?key=shop/a&etag=absent")));
        }
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(ConsoleCluster.Tenant, "membership")]
    [InlineData(ConsoleCluster.Operator, "registers")]
    public async Task No_page_shows_registers_without_the_right_to_read_them(string token, string further)
    {
        await using var visitor = await cluster.OpenAsync("operation", token);

        var pages = $"register download edit delete operation grains reminders coordination {further}";
        foreach (var page in pages.Split(' '))
        {
            Assert.Equal((page, 403), (page, (await visitor.Page.APIRequest.GetAsync($"{page}?key=other")).Status));
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_open_page_says_when_it_is_out_of_date_and_closes_when_its_token_is_revoked()
    {
        await using var visitor = await cluster.OpenAsync("cluster", ConsoleCluster.Operator);
        await visitor.Page.WaitForLoadStateAsync();
        await visitor.Page.Context.SetOfflineAsync(true);
        await visitor.SeesAsync("This page is out of date");
        await visitor.Page.Context.SetOfflineAsync(false);

        SetToken($"{Guid.NewGuid()}");

        await Expect(visitor.Control("Sign in")).ToBeVisibleAsync();
        SetToken(ConsoleCluster.Operator);

        void SetToken(string token)
        {
            cluster.Application.Configuration["CasPaxos:Access:2:Token"] = token;
            ((IConfigurationRoot)cluster.Application.Configuration).Reload();
        }
    }

    [Fact]
    public async Task Without_rules_only_this_machine_may_look_and_without_its_setting_there_is_no_console()
    {
        var open = $"{cluster.Silos.HttpUrls[1]}console";

        Assert.Equal(HttpStatusCode.OK, await GetAsync(open));
        Assert.Equal(HttpStatusCode.Forbidden, await GetAsync(open, ("X-Forwarded-For", "10.0.0.1")));
        Assert.Equal(HttpStatusCode.Forbidden, await GetAsync(open, ("Host", "rebound.example:8080")));
        Assert.Equal(HttpStatusCode.Forbidden, await GetAsync($"{open}/grains"));
        Assert.Equal(HttpStatusCode.Forbidden, await GetAsync($"{open}/edit?key=a"));
        Assert.Equal(HttpStatusCode.NotFound, await GetAsync($"{cluster.Silos.HttpUrls[2]}console"));
    }

    [Theory]
    [InlineData("application/x-www-form-urlencoded", HttpStatusCode.Redirect)]
    [InlineData("multipart/form-data; boundary=x", HttpStatusCode.BadRequest)]
    [InlineData("application/x-www-form-urlencoded; charset=utf-7", HttpStatusCode.BadRequest)]
    public async Task Behind_a_proxy_with_TLS_a_valid_form_gets_a_secure_cookie(string type, HttpStatusCode status)
    {
        using var http = new HttpClient(new HttpClientHandler { AllowAutoRedirect = false });
        http.DefaultRequestHeaders.Add("Origin", $"https://{cluster.Silos.HttpUrls[0].Authority}");
        using var form = new StringContent($"token={ConsoleCluster.Admin}", MediaTypeHeaderValue.Parse(type));

        using var answer = await http.PostAsync($"{cluster.Silos.HttpUrls[0]}console/sign-in", form);

        Assert.Equal(status, answer.StatusCode);
        Assert.Equal(status == HttpStatusCode.Redirect, $"{answer.Headers}".Contains("; secure"));
    }

    private static async Task<HttpStatusCode> GetAsync(string url, params (string Name, string Value)[] headers)
    {
        using var http = new HttpClient();
        Array.ForEach(headers, header => http.DefaultRequestHeaders.Add(header.Name, header.Value));
        using var answer = await http.GetAsync(new Uri(url));
        Assert.True(answer.StatusCode == HttpStatusCode.NotFound || $"{answer.Headers}".Contains("default-src 'none'"));
        return answer.StatusCode;
    }

    private static async Task<int> PostAsync(
        Visitor visitor, string url, string? proof = null, (string Name, string Value)? header = null)
    {
        var form = visitor.Page.APIRequest.CreateFormData().Set("value", "forged").Set("key", "shop/a")
            .Set("proof", proof ?? await visitor.Page.Locator("header [name=proof]").InputValueAsync());
        KeyValuePair<string, string>[] headers = header is var (name, value) ? [new(name, value)] : [];
        return (await visitor.Page.APIRequest.PostAsync(url, new() { Form = form, Headers = headers })).Status;
    }
}
