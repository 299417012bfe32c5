using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>How the configuration of an application's host combines with its code.</summary>
public sealed class HostSettingsTests
{
    private const string Token = "a-token-of-callers-that-are-only-tests";
    private const string Secret = "a secret of nodes that are only tests";

    private static string[] Cluster(string section = "CasPaxos:Cluster", string node = "http://a:7070") =>
    [
        $"{section}:Nodes:0={node}", $"{section}:ClusterSecrets:0={Secret}",
        $"{section}:ClientSecrets:0=a secret of clients that are only tests",
    ];

    private static string[] Rule(string section = "CasPaxos") =>
        [$"{section}:Access:0:Name=ops", $"{section}:Access:0:Token={Token}", $"{section}:Access:0:Rights=Write"];

    [Fact]
    public async Task Rules_and_tokens_apply_and_are_replaced_in_hosts_with_one_line()
    {
        var folder = Directory.CreateTempSubdirectory("caspaxos-settings-");
        var node = $"http://127.0.0.1:{FreePorts.Next()}";
        string[] shared =
        [
            .. Cluster(node: node), $"CasPaxos:Cluster:Node={node}", $"CasPaxos:Cluster:DataDirectory={folder}",
            "CasPaxos:Cluster:AllowAnyFileSystem=true", .. Rule(), "CasPaxos:Timeout=00:01:00",
            "CasPaxos:Client:Timeout=00:01:00", "CasPaxos:Misspelt=1",
        ];
        string[] sections = ["Clustering", "Reminders", "GrainStorage:Default", "GrainDirectory:Default"];
        using var silo = SettingsHost.Silo(
            [.. shared, .. sections.Select(section => $"Orleans:{section}:ProviderType=CasPaxos")],
            builder => builder.UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster"))
                .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), FreePorts.Next()));
        using var client = SettingsHost.Client(shared);
        await silo.Services.InitializeCasPaxosAsync();
        await silo.Built.StartAsync();
        await client.Built.StartAsync();
        var grains = client.Services.GetRequiredService<IGrainFactory>();
        var register = grains.GetRegister<string>("key");

        await RefusedAsync("CasPaxos:Access", () => register.WriteAsync("without a token"));
        client.Change("CasPaxos:Client:Token", Token);
        await register.WriteAsync("with the token");
        silo.Change("CasPaxos:Access:0:Token", $"{Token}-2");
        await RefusedAsync("The token is unknown", () => register.WriteAsync("with the old token"));
        client.Change("CasPaxos:Client:Token", $"{Token}-2");
        client.Change("CasPaxos:Client:Timeout", "soon"); // A wrong setting changes nothing.
        await register.WriteAsync("with the new token");

        // The application's grains need no token. Orleans' reminder service is not one of them.
        await grains.GetGrain<INoteGrain>("note").WriteAsync("kept");
        Assert.Empty(await grains.GetGrain<INoteGrain>("note").ListAsync());
        var reminders = ((IGrainContext)silo.Services.GetRequiredService<IReminderService>()).GrainId;
        await RefusedAsync("is only for silos", () => grains.GetGrain<IReminderService>(reminders).Stop());

        await client.Built.StopAsync();
        await silo.Built.StopAsync();
        folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData("line")]
    [InlineData("line and section")]
    [InlineData("section and line")]
    [InlineData("line and own binding")]
    [InlineData("delegate")]
    [InlineData("service")]
    public void Each_item_of_a_list_is_taken_once(string calls)
    {
        string[] settings =
            [.. Cluster(), .. Rule(), "CasPaxos:Slots:0:Node=http://a:7070", $"CasPaxos:ClusterSecrets:0={Secret}"];
        using var host = SettingsHost.Silo(settings, silo =>
        {
            var (all, cluster) = (silo.Configuration.GetSection("CasPaxos"), "Cluster");
            _ = calls switch
            {
                "line" => silo.UseCasPaxosCluster(all.GetSection(cluster)),
                "line and section" => silo.UseCasPaxosCluster(all.GetSection(cluster)).AddCasPaxos(all),
                "section and line" => silo.AddCasPaxos(all).UseCasPaxosCluster(all.GetSection(cluster)),
                "line and own binding" =>
                    silo.Configure<CasPaxosOptions>(all).UseCasPaxosCluster(all.GetSection(cluster)),
                "delegate" => silo.UseCasPaxosCluster(options => options.Nodes.Add("http://a:7070")),
                _ => silo.AddCasPaxos(options => options.Shards = 2),
            };
        });

        var options = host.Get<CasPaxosOptions>();

        Assert.Equal((1, 1, 1), (options.Access.Count, options.Slots.Count, options.ClusterSecrets.Count));
        if (calls != "service")
        {
            Assert.Empty(host.Validate());
        }
    }

    [Fact]
    public void Code_wins_wherever_it_stands_and_keeps_the_rules_of_other_callers()
    {
        string[] settings =
        [
            .. Cluster(), .. Rule(), "CasPaxos:Shards=2", "CasPaxos:VerifyRate=2", "CasPaxos:ProposersMax=2",
            "CasPaxos:Slots:0:Node=http://configured:7070", "CasPaxos:Access:1:Name=other",
            "CasPaxos:Access:1:Certificate=other.example", "CasPaxos:Access:1:Rights=Read",
        ];
        using var host = SettingsHost.Silo(settings, silo => silo
            .Configure<CasPaxosOptions>(options => options.Shards = 3)
            .UseCasPaxosCluster(silo.Configuration.GetSection("CasPaxos:Cluster"))
            .AddCasPaxos(options =>
            {
                options.VerifyRate = 3;
                options.Slots.Add(new CasPaxosSlotOptions { Node = "http://a:7070" });
                options.Access.Add(new() { Name = "code", Token = $"{Token}\n", Rights = AccessRights.Read });
            }));

        var options = host.Get<CasPaxosOptions>();

        Assert.Equal((3, 3, 2), (options.Shards, options.VerifyRate, options.ProposersMax));
        Assert.Equal(["http://a:7070"], options.Slots.Select(slot => slot.Node));
        Assert.Equal(["code", "other"], options.Access.Select(rule => rule.Name));
    }

    // The configuration is not the host's.
    [Theory]
    [InlineData("CasPaxos", true)]
    [InlineData("Shop:CasPaxos", true)]
    [InlineData("Registers", false)]
    public void The_settings_beside_the_section_apply_or_are_named(string parent, bool isOwn)
    {
        var section = SettingsHost
            .Parse([.. Cluster($"{parent}:Cluster"), .. Rule(parent), $"{parent}:Shards=2", $"{parent}:Client:Token=t"])
            .GetSection($"{parent}:Cluster");
        using var silo = SettingsHost.Silo([], builder => builder.UseCasPaxosCluster(section));
        using var client = SettingsHost.Client([], builder => builder.UseCasPaxosCluster(section));

        Assert.Equal("ops", Assert.Single(silo.Get<CasPaxosOptions>().Access).Name);
        Assert.Equal(isOwn ? "t" : null, client.Get<GrainRegisterClientOptions>().Token);
        Assert.Equal(isOwn ? 2 : 1, silo.Get<CasPaxosOptions>().Shards);
        Assert.Equal(
            isOwn ? [] : ["UseCasPaxosCluster does not read Registers:Shards"],
            silo.Validate().Select(warning => warning.Split('.')[0]));
    }

    [Fact]
    public void Slots_that_are_left_in_the_settings_do_not_replace_the_nodes()
    {
        using var silo = SettingsHost.Silo([.. Cluster(), "CasPaxos:Slots:0:ConnectionString=Host=former"]);

        Assert.Equal(["http://a:7070"], silo.Get<CasPaxosOptions>().Slots.Select(slot => slot.Node));
        Assert.StartsWith("CasPaxos:Slots has no effect", Assert.Single(silo.Validate()), StringComparison.Ordinal);
    }

    [Fact]
    public void The_application_s_own_keys_beside_the_section_do_not_stop_the_start()
    {
        using var silo = SettingsHost.Silo(
            [.. Cluster("Shop:Store"), "Shop:ClusterId=dev", "Shop:Access=everybody", .. Rule(), .. Cluster()],
            builder => builder.UseCasPaxosCluster(builder.Configuration.GetSection("Shop:Store")));

        Assert.Contains(
            "CasPaxos:Cluster has no effect, because UseCasPaxosCluster was given Shop:Store.", silo.Validate());
        Assert.Equal("ops", Assert.Single(silo.Get<CasPaxosOptions>().Access).Name);
    }

    [Theory]
    [InlineData("CasPaxos:Acess:0:Name=ops", "CasPaxos:Acess is not a setting")]
    [InlineData("CasPaxos:Access:0:Comment=ours", "CasPaxos:Access:0:Comment is not a setting")]
    [InlineData("CasPaxos:Coordination:Ownr=me", "CasPaxos:Coordination:Ownr is not a setting")]
    [InlineData("CasPaxos:Cluster:DataDir=/data", "CasPaxos:Cluster:DataDir is not a setting")]
    [InlineData("Orleans:Reminders:Timeot=00:00:01", "Orleans:Reminders:Timeot is not a setting")]
    [InlineData("CasPaxos:ClusterSecrets=one", "CasPaxos:ClusterSecrets is a list")]
    public void A_key_without_an_effect_is_named_once_and_does_not_stop_a_silo(string setting, string warning)
    {
        using var silo = SettingsHost.Silo(
            [.. Cluster(), .. Rule(), "Orleans:Reminders:ProviderType=CasPaxos", setting]);

        Assert.StartsWith(warning, Assert.Single(silo.Validate()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CasPaxos:Token")]
    [InlineData("CasPaxos:Client:Tokn", " Did you mean Token?")]
    [InlineData("CasPaxos:Cluster:Token")]
    public void A_client_names_a_misplaced_token_but_not_its_value(string key, string hint = "")
    {
        using var client = SettingsHost.Client([.. Cluster(), .. Rule(), $"{key}={Token}"]);

        Assert.Equal(
            $"{key} is not a setting, and has no effect.{hint} Correct its name or remove it.",
            Assert.Single(client.Validate()));
    }

    [Fact]
    public void A_value_in_the_application_s_own_format_does_not_stop_the_start_if_its_code_sets_it()
    {
        using var silo = SettingsHost.Silo(
            [.. Cluster(), "CasPaxos:Slots:0=http://a:7070", "CasPaxos:Timeout=PT7S"],
            builder => builder.UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster"))
                .AddCasPaxos(options =>
                {
                    options.Timeout = TimeSpan.FromSeconds(7);
                    options.Slots.Add(new CasPaxosSlotOptions { Node = builder.Configuration["CasPaxos:Slots:0"] });
                }));

        Assert.Equal(2, silo.Validate().Count(text => text.EndsWith("from code applies.", StringComparison.Ordinal)));
    }

    // Without its only rule, the silo would be open to everybody.
    [Theory]
    [InlineData("CasPaxos:Access:0:Rights=Everything", "CasPaxos:Access:0:Rights")]
    [InlineData($"CasPaxos:Access:Token={Token}", "Number the items, as in CasPaxos:Access:0:Name")]
    [InlineData($"CasPaxos:Access={Token}", "Number the items")]
    [InlineData("CasPaxos:Timeout=soon", "CasPaxos:Timeout")]
    [InlineData("CasPaxos:Cluster:Listen:0=127.0.0.1:1", "CasPaxos:Cluster:Listen is a single value")]
    public void A_value_that_cannot_be_read_stops_the_start(string setting, string message)
    {
        using var silo = SettingsHost.Silo([.. Cluster(), setting]);

        var failure = Assert.Throws<OrleansConfigurationException>(silo.Validate);

        Assert.Contains(message, failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(Token, failure.Message, StringComparison.Ordinal);
    }

    private static async Task RefusedAsync(string reason, Func<Task> call) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<UnauthorizedAccessException>(call)).Message, StringComparison.Ordinal);
}
