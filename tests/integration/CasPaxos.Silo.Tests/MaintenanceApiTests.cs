using System.Text;

namespace CasPaxos.Silo.Tests;

/// <summary>The tools of an operator over HTTP. The fixture checks every answer against the document.</summary>
[Collection(SiloCollection.Name)]
public sealed class MaintenanceApiTests(SiloFixture silo)
{
    [Fact]
    public async Task Registers_are_exported_and_imported_in_a_body_above_the_limit_of_values()
    {
        for (var i = 0; i < 30; i++)
        {
            await SendAsync($"PUT registers/tools/{i}", 201, new string('x', SiloFixture.ValueBytesMax));
        }

        var file = await SendAsync("GET cluster/export?prefix=tools/", 200);
        await SendAsync("DELETE registers/tools/0", 204);
        await SendAsync("PUT registers/tools/1", 204, "other");

        Assert.Contains("without a trailer", await SendAsync("POST cluster/import", 422, file[..^5]));
        Assert.Contains("Use import", await SendAsync("POST cluster/restore", 422, file));
        Assert.Matches(
            "\"key\":\"tools/1\",\"result\":\"conflict\"(.|\n)*\"created\":1,\"overwritten\":0,\"unchanged\":28",
            await SendAsync("POST cluster/import", 200, file));
        Assert.Contains("\"registers\":30,", await SendAsync("POST cluster/verify?prefix=tools/&repair=true", 200));
        Assert.Contains("\"valueBytes\":4096", await SendAsync("GET cluster/inspect?key=tools/0", 200));
        Assert.Contains("\"configuration\":{", await SendAsync("GET cluster/backup", 200));
        Assert.Matches("\"silos\":.*\"version\":\"\\d", await SendAsync("GET cluster/status", 200));
    }

    [Fact]
    public async Task A_state_is_given_as_ordinary_JSON()
    {
        await SendAsync("PUT registers/json/s/t/1/cart", 201, "\u0001\0" + """{"$id":"1","$type":"Cart","Total":7}""");
        await SendAsync("PUT registers/json/s/t/2/cart", 201, "\u0001\u0001");
        await SendAsync("PUT registers/json/s/t/3/cart", 201, "\u0001\0encrypted");

        Assert.Equal("""{"Total":7}""", await SendAsync("GET cluster/state?key=json/s/t/1/cart", 200));
        await SendAsync("GET cluster/state?key=json/s/t/2/cart", 404);
        Assert.Contains("neither JSON", await SendAsync("GET cluster/state?key=json/s/t/3/cart", 400));
        await SendAsync("GET cluster/state?key=json/s/t/4/cart", 404);
    }

    [Theory]
    [InlineData("GET cluster/state?key=shop/a")]
    [InlineData("GET cluster/inspect?key=shop/a")]
    [InlineData("POST cluster/verify?prefix=shop/")]
    [InlineData("GET cluster/export?prefix=shop/")]
    [InlineData("GET cluster/backup")]
    [InlineData("POST cluster/import?prefix=shop/")]
    [InlineData("POST cluster/restore")]
    public async Task A_tool_needs_the_right_Admin_and_a_right_to_the_registers(string request)
    {
        await SendAsync(request, 403, token: AccessTests.Writer);
        await SendAsync(request, 403, token: AccessTests.Operator);
    }

    [Theory]
    [InlineData("GET cluster/inspect")]
    [InlineData("GET cluster/inspect?key=")]
    [InlineData("POST cluster/verify?rate=0")]
    [InlineData("GET cluster/backup?prefix=a")]
    [InlineData("POST cluster/restore?overwrite=true")]
    public Task A_wrong_parameter_is_refused(string request) => SendAsync(request, 400);

    private async Task<string> SendAsync(
        string request, int status, string? body = null, string token = SiloFixture.Token)
    {
        SiloFixture.Need();
        using var answer = await silo.SendAsync(
            new HttpMethod(request.Split(' ')[0]),
            request.Split(' ')[1],
            body is null ? null : Encoding.UTF8.GetBytes(body),
            silo: 2,
            headers: ("Authorization", $"Bearer {token}"));
        var text = await answer.Content.ReadAsStringAsync();
        Assert.True((int)answer.StatusCode == status, $"{request}: {answer.StatusCode} {text}");
        return text;
    }
}
