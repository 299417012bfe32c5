using CasPaxos.Coordination;
using CasPaxos.Orleans.Direct;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.GrainDirectory;

namespace CasPaxos.Migration.Tests;

/// <summary>What 5e1264c and each later release have stored opens as it is.</summary>
[Collection(SampleServer.Name)]
public sealed class LaterReleaseTests(SampleServer samples)
{
    /// <summary>The folders that make.sh has written, except that of the first release.</summary>
    public static TheoryData<string> Releases => [.. Sample.ReleasesWith("expected.txt").Except([Sample.First])];

    public static TheoryData<string> ReleasesOnMariaDb => [.. Sample.ReleasesWith("mariadb0.sql.gz")];

    [Fact]
    public Task The_databases_of_the_last_release_open() =>
        Databases_open_and_migrate_leaves_them_alone(Sample.Last);

    [Fact]
    public Task Those_in_MariaDB_open() =>
        Databases_in_MariaDB_open(Sample.Last);

    [Fact]
    public Task Its_slots_in_grain_storage_open() =>
        Slots_in_grain_storage_open(Sample.Last);

    [Fact]
    public Task Its_export_is_imported() =>
        An_export_is_imported(Sample.Last);

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Releases))]
    public async Task Databases_open_and_migrate_leaves_them_alone(string release)
    {
        var sample = await samples.LoadAsync(release, "postgres");
        var before = await sample.DigestAsync();

        (await sample.RunAsync("migrate")).Ends(0, "There is nothing to migrate.");

        Assert.Equal(before, await sample.DigestAsync());
        await HasCoordinationAsync(sample);
        await using var silo = await SampleSilo.StartAsync(sample);
        await HasProvidersAsync(silo);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(ReleasesOnMariaDb))]
    public async Task Databases_in_MariaDB_open(string release)
    {
        var databases = await SampleServer.LoadMariaDbAsync(release, SharedServers.NewName());

        using (var cluster = await ClusterSlots.OpenAsync(
            [.. databases.Select(static (text, slot) => DatabaseStores.Of(text, slot, PatientOptions.Acceptors))],
            DatabaseStores.Find,
            allowSharedServer: true,
            default))
        {
            var registers = new RegisterClient(
                cluster.Configuration, [.. cluster.Slots.Select(one => one.Acceptor)], null, PatientOptions.Client);
            await HasCoordinationAsync(registers);
            var (question, _) = await RollCallQuestion.In(registers).ReadAsync(default);
            Assert.EndsWith("/mariadb3", question?.Address);
        }

        await using var silo = await SampleSilo.StartAsync(release, "mariadb", databases, natives: 3);
        await HasProvidersAsync(silo);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Releases))]
    public async Task Slots_in_grain_storage_open(string release)
    {
        var sample = await samples.LoadAsync(release, "storage");

        // From 0.7 on, a replica records its server. The test has moved all three.
        foreach (var slot in Sample.ReleasesWith("mariadb0.sql.gz").Contains(release) ? Sample.Slots : [])
        {
            (await Client.Tests.Cli.RunAsync([
                "cluster", "confirm-move", "--incarnation", $"{new Guid(slot + 1, 0, 0, new byte[8])}",
                "--database", sample.ConnectionString(slot),
            ])).Ends(0);
        }

        await using var silo = await SampleSilo.StartAsync(sample);

        await silo.HasRegistersAsync();
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task The_files_of_a_node_open(string release)
    {
        await using var scope = new TestScope();
        await Sample.ExtractAsync(release, "node.tar.gz", scope.PathOf());

        await using var silo = await SampleSilo.StartNodeAsync(
            release, $"http://127.0.0.1:{scope.NextPort()}", scope.PathOf());

        await silo.HasRegistersAsync();
        await silo.HasRemindersAsync();
        await silo.HasMembershipAsync();
    }

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Releases))]
    public async Task An_export_is_imported(string release)
    {
        var sample = await samples.CreateAsync(release, "postgres");
        await PostgresCluster.InitializeAsync(
            [.. Sample.Slots.Select(sample.ConnectionString)], new PostgresInitOptions { AllowSharedServer = true });

        (await sample.RunAsync("import", Sample.PathOf(release, "export"))).Ends(0, "9 created");

        Assert.Equal("good morning", (await sample.RunAsync("get", "greeting")).Ends(0).Line);
    }

    [Theory]
    [InlineData(Sample.Second, """{"format":1,"version":4,"rows":[]}""")]
    [InlineData("membership-format-2", """{"format":2,"version":2,"rows":[]}""")]
    [Trait("Category", "Slow")]
    public async Task A_restore_keeps_the_choice_of_the_grain_directory(string folder, string table)
    {
        var sample = await samples.CreateAsync(Sample.Second, "postgres");
        await PostgresCluster.InitializeAsync(
            [.. Sample.Slots.Select(sample.ConnectionString)], new PostgresInitOptions { AllowSharedServer = true });

        (await sample.RunAsync("restore", Sample.PathOf(folder, "export"), "--accept-loss")).Ends(0);

        Assert.Equal(table, (await sample.RunAsync("get", "membership/shop/shop")).Ends(0).Line);
    }

    [Theory]
    [InlineData("93ccc91", "basket/ada", "article 498")]
    [InlineData("93ccc91", "basket/bob", "For you")]
    [InlineData("ee4d77a", "basket/ada", "article 498")]
    [InlineData("ee4d77a", "invoice/ada", "vip")] // A member that the last writer did not have.
    [InlineData("d069fe5", "basket/ada", "article 498")]
    [InlineData("d069fe5", "invoice/ada", "vip")]
    [InlineData("562cf8c", "basket/ada", "article 498")]
    [InlineData("562cf8c", "invoice/ada", "vip")]
    [InlineData("2300610", "basket/ada", "article 498")]
    [InlineData("2300610", "invoice/ada", "vip")]
    [Trait("Category", "Slow")]
    public async Task The_continuous_backup_of_an_application_shows_its_binary_states(
        string release, string grain, string text)
    {
        await using var scope = new TestScope();
        await Sample.ExtractAsync(release, "application.tar.gz", scope.PathOf());

        var shown = await Client.Tests.Cli.RunAsync([
            "undo", scope.PathOf("backup"), "--grain", grain, "--at", "latest", "--show",
            "--backup-key-file", scope.PathOf("key.txt"),
        ]);

        shown.Ends(0, text);
    }

    private static async Task HasProvidersAsync(SampleSilo silo)
    {
        var entry = await silo.Services.GetRequiredKeyedService<IGrainDirectory>("registers")
            .Lookup(SampleSilo.Customer("bob"));
        Assert.Equal(new ActivationId(new Guid(7, 0, 0, new byte[8])), entry?.ActivationId);
        await silo.HasRegistersAsync();
        await silo.HasRemindersAsync();
        await silo.HasMembershipAsync();
        await silo.HasAsync("fenced", "guarded");
        var unfenced = await silo.Registers.PutAsync(new("fenced"), "intruder"u8.ToArray());
        Assert.Equal(RefusalReason.Fenced, Assert.IsType<Outcome.Refused>(unfenced).Reason);
    }

    /// <summary>Reads without a silo, which would end the dead session and verify again.</summary>
    private static async Task HasCoordinationAsync(Sample sample)
    {
        await using var cluster = await PostgresCluster.OpenAsync(
            [.. Sample.Slots.Select(sample.ConnectionString)],
            PatientOptions.Acceptors with { AllowSharedServer = true });
        await HasCoordinationAsync(new RegisterClient(
            cluster.Configuration, cluster.Acceptors, options: new() { Timeout = TimeSpan.FromSeconds(30) }));
    }

    private static async Task HasCoordinationAsync(RegisterClient registers)
    {
        await using var coordinator = new Coordinator(registers);

        var holder = Assert.Single(await coordinator.ReadLockAsync("nightly"));
        var session = Assert.Single(await coordinator.ListSessionsAsync().ToListAsync());
        Assert.Equal(
            ("report", session.Id, TimeSpan.FromSeconds(10)), (holder.Value, holder.Session, session.Duration));
        Assert.True((await VerificationRecord.ReadAsync(registers, default)).Last?.Registers > 0);
        var members = await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(default);
        Assert.StartsWith("slot 0 moved to ", members.History[^1].What);
    }
}
