using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Silo.Tests;

/// <summary>Tokens and certificates are replaced while the silo runs and has clients.</summary>
[Collection(SiloCollection.Name)]
[Trait("Category", "Slow")]
public sealed class RotationTests(SiloFixture silo)
{
    private const string Old = "old-0123456789abcdef0123456789abcdef";
    private const string New = "new-0123456789abcdef0123456789abcdef";

    [Fact]
    public async Task A_token_is_rotated_in_the_settings_file_under_load_without_a_refused_call()
    {
        SiloFixture.Need();
        var folder = Directory.CreateTempSubdirectory("caspaxos-rotation-");
        try
        {
            WriteRules(folder, Old);
            await using var silos = await SiloProcessCluster.StartAsync(silo.Postgres, new SiloProcessClusterOptions
            {
                Silos = 1,
                LauncherOf = _ => ["env", "--chdir", folder.FullName], // The folder of its settings file.
            });
            await using var orleans = await OrleansClient.ConnectAsync(silos.Gateways[0], token: Old);
            using var http = new HttpClient();
            var shown = Old;
            using var stop = new CancellationTokenSource();
            var calls = 0;
            var load = Task.Run(async () =>
            {
                for (var i = 0; !stop.IsCancellationRequested; i++)
                {
                    var put = await orleans.Registers.PutAsync(new RegisterKey("rotation"), BitConverter.GetBytes(i));
                    Assert.IsNotType<Outcome.Refused>(put);
                    Assert.NotEqual(HttpStatusCode.Unauthorized, await AskAsync(http, silos, Volatile.Read(ref shown)));
                    calls++;
                    await Task.Delay(10);
                }
            });

            WriteRules(folder, Old, New);
            await UntilAsync(http, silos, New, HttpStatusCode.OK);
            Volatile.Write(ref shown, New);
            orleans.Options.Token = New;
            var before = Volatile.Read(ref calls);
            await Eventually.HoldsAsync(
                () => Task.FromResult(Volatile.Read(ref calls) > before + 1 || load.IsCompleted));
            WriteRules(folder, New);
            await UntilAsync(http, silos, Old, HttpStatusCode.Unauthorized);
            await stop.CancelAsync();

            await load; // Throws if a request was refused.
            orleans.Options.Token = Old;
            await Assert.ThrowsAsync<UnauthorizedAccessException>(
                () => orleans.Registers.GetAsync(new RegisterKey("rotation")));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task A_client_certificate_is_rotated_without_a_gap_and_opens_the_HTTP_API_in_the_place_of_a_token()
    {
        SiloFixture.Need();
        using var authority = new TestAuthority();
        using var foreign = new TestAuthority();
        using var first = authority.IssueInMemory("client");
        using var second = authority.IssueInMemory("client");
        using var stranger = foreign.IssueInMemory("client");
        var url = new Uri($"https://127.0.0.1:{FreePorts.Next()}");
        await using var application = SiloApplication.Build(
        [
            $"--Silo:HttpUrl={url}", $"--Silo:SiloPort={FreePorts.Next()}", $"--Silo:GatewayPort={FreePorts.Next()}",
            $"--Silo:Tls:CertificatePath={authority.Issue("silo", "s3cret")}", "--Silo:Tls:CertificatePassword=s3cret",
            $"--Silo:Tls:AuthorityPath={authority.Path}", "--Silo:DrainTime=00:00:00", "--CasPaxos:Slot=0",
            .. silo.Postgres.ConnectionStrings.Select((text, i) => $"--CasPaxos:Slots:{i}:ConnectionString={text}"),
            "--CasPaxos:Access:0:Name=client", "--CasPaxos:Access:0:Rights=Read",
            $"--CasPaxos:Access:0:Certificate={Fingerprint(first)}",
        ]);
        await application.StartAsync();

        Assert.Equal(
            (HttpStatusCode.NotFound, HttpStatusCode.Unauthorized),
            (await AskAsync(url, first), await AskAsync(url, second)));
        Change(application, new()
        {
            ["CasPaxos:Access:1:Name"] = "client",
            ["CasPaxos:Access:1:Rights"] = "Read",
            ["CasPaxos:Access:1:Certificate"] = Fingerprint(second),
        });
        Assert.Equal(
            (HttpStatusCode.NotFound, HttpStatusCode.NotFound),
            (await AskAsync(url, first), await AskAsync(url, second)));
        Change(application, new() { ["CasPaxos:Access:0:Certificate"] = Fingerprint(second) });
        Assert.Equal(
            (HttpStatusCode.Unauthorized, HttpStatusCode.NotFound),
            (await AskAsync(url, first), await AskAsync(url, second)));
        await Assert.ThrowsAsync<HttpRequestException>(() => AskAsync(url, stranger));
        await application.StopAsync();
    }

    private static string Fingerprint(X509Certificate2 certificate) =>
        certificate.GetCertHashString(HashAlgorithmName.SHA256);

    /// <summary>Overrides the settings with which the silo was started.</summary>
    private static void Change(WebApplication application, Dictionary<string, string?> settings) =>
        ((IConfigurationBuilder)application.Configuration).AddInMemoryCollection(settings);

    /// <summary>Replaces the file in one step, as editors and orchestrators do.</summary>
    private static void WriteRules(DirectoryInfo folder, params string[] tokens)
    {
        var rules = tokens.Select(token => new { Name = "app", Token = token, Rights = "Write" });
        var unfinished = Path.Combine(folder.FullName, "unfinished");
        File.WriteAllText(unfinished, JsonSerializer.Serialize(new { CasPaxos = new { Access = rules } }));
        File.Move(unfinished, Path.Combine(folder.FullName, "appsettings.json"), overwrite: true);
    }

    private static Task<HttpStatusCode> UntilAsync(
        HttpClient http, SiloProcessCluster silos, string token, HttpStatusCode status) =>
        Eventually.ReachedAsync(() => AskAsync(http, silos, token), answered => answered == status);

    private static async Task<HttpStatusCode> AskAsync(HttpClient http, SiloProcessCluster silos, string token)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(silos.HttpUrls[0], "registers/rotation"));
        request.Headers.Authorization = new("Bearer", token);
        using var answer = await http.SendAsync(request);
        return answer.StatusCode;
    }

    private static async Task<HttpStatusCode> AskAsync(Uri url, X509Certificate2 certificate)
    {
        using var handler = new HttpClientHandler
        {
            ClientCertificateOptions = ClientCertificateOption.Manual,
            ServerCertificateCustomValidationCallback = HttpClientHandler.DangerousAcceptAnyServerCertificateValidator,
        };
        handler.ClientCertificates.Add(certificate);
        using var http = new HttpClient(handler);
        using var answer = await http.GetAsync(new Uri(url, "registers/absent"));
        return answer.StatusCode;
    }
}
