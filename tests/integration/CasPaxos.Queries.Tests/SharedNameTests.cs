using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Mirroring;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Storage;

namespace CasPaxos.Queries.Tests;

/// <summary>Orleans' table ignores the grain type, so it confuses types that name their states alike.</summary>
[Collection(nameof(ShopFixture))]
public sealed class SharedNameTests(ShopFixture fixture)
{
    [Fact]
    public void Types_share_a_name_unless_it_is_replaced_or_their_keys_cannot_meet()
    {
        var keys = new DeclaredKeys([new("s", "a", true), new("s", "b", false), new("s", "b", false, IsGuid: true)]);
        var settings = new MirrorSettings("s", ["grains", "old"], false);
        var renamed = settings with { StateNames = new Dictionary<string, string> { ["c/x"] = "y" } };

        Assert.Equal("", Find(settings, "grains/a/x", "grains/b/x", "grains/c/y"));
        Assert.Equal("x: a b c", Find(settings, "grains/a/x", "grains/b/x", "grains/c/x"));
        Assert.Equal("x: a a", Find(settings, "grains/a/x", "old/a/x"));
        Assert.Equal("y: c d", Find(renamed, "grains/a/x", "grains/c/x", "grains/d/y"));

        string Find(MirrorSettings given, params string[] states) => string.Concat(SharedNames
            .Find(states.Select(one => one.Split('/')).Select(at => new TypeState(at[0], at[1], at[2])), given, keys)
            .Select(one => $"{one.State}: {string.Join(' ', one.Types)}"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_command_refuses_to_close_and_its_remedies_work_with_the_provider_of_Orleans()
    {
        var (service, database) = ($"s{Guid.NewGuid():n}", fixture.Postgres.ConnectionString("shared"));
        string[] final = ["mirror-adonet", "--final", "--to", database, "--service-id", service];
        await PutAsync(service, "dealer/7", "supplier/8");

        var refused = await ShopFixture.RunCommandAsync(fixture.Shop, 2, [.. final, "--distinct-keys", "other"]);
        await ShopFixture.RunCommandAsync(fixture.Shop, 0, [.. final, "--distinct-keys", "profile"]);

        Assert.Contains("types dealer and supplier each have a state 'profile'", refused.Errors);
        Assert.Matches("--state-name '?supplier/profile=supplier-profile", refused.Errors);
        using var stock = await new HostBuilder().UseOrleans(silo => silo
            .UseLocalhostClustering(FreePorts.Next(), FreePorts.Next())
            .Configure<ClusterOptions>(ids => ids.ServiceId = service)
            .AddAdoNetGrainStorageAsDefault(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", database)))
            .StartAsync();
        Assert.Equal("dealer/7", await Grain("supplier/7").ReadAsync());

        await PutAsync(service, "dealer/8");
        await fixture.Postgres.ExecuteAsync($"DELETE FROM caspaxos_followers WHERE service = '{service}'", "shared");
        await ShopFixture.RunCommandAsync(fixture.Shop, 1, [.. final, "--state-name", "suplier/profile=other"]);
        var mended = await ShopFixture.RunCommandAsync(
            fixture.Shop, 0, [.. final, "--state-name", "supplier/profile=supplier-profile"]);

        Assert.DoesNotContain("Warning", mended.Text + mended.Errors);
        await Grain("renamedsupplier/8").AppendAsync("!");
        string[] ids = ["renamedsupplier/7", "renamedsupplier/8", "dealer/7", "dealer/8"];
        var read = await Task.WhenAll(ids.Select(id => Grain(id).ReadAsync()));
        Assert.Equal(["", "supplier/8!", "dealer/7", "dealer/8"], read);
        await stock.StopAsync();

        IProfileGrain Grain(string id) =>
            stock.Services.GetRequiredService<IGrainFactory>().GetGrain<IProfileGrain>(GrainId.Parse(id));
    }

    [Fact]
    public async Task The_mirror_is_not_closed_while_types_share_a_name()
    {
        var service = $"s{Guid.NewGuid():n}";
        await PutAsync(service, "dealer/7", "supplier/8");

        var refused = await ShopFixture.RunCommandAsync(
            fixture.Shop,
            2,
            ["mirror-adonet", "--final", "--to", fixture.Postgres.ConnectionString("shared"), "--service-id", service]);

        Assert.Matches("the mirror stays open.*--distinct-keys profile", refused.Errors);
    }

    [Fact]
    public async Task A_type_that_has_stored_nothing_counts_by_what_its_silo_declares()
    {
        var registers = fixture.Shop.Get<RegisterHost>().Registers.Client;
        var service = fixture.Shop.Get<IOptions<ClusterOptions>>().Value.ServiceId;

        var found = await Eventually.ReachedAsync(
            () => SharedNames.FindAsync(registers, new(service, ["grains"], false), default),
            all => all.Exists(one => one.State == "profile"));

        Assert.Equal(["dealer", "supplier"], found.Single(one => one.State == "profile").Types);
        Assert.DoesNotContain("versionstore", found.Single(one => one.State == "state").Types);
    }

    /// <summary>Stores the id of each grain as its state.</summary>
    private async Task PutAsync(string service, params string[] grains)
    {
        foreach (var grain in grains)
        {
            var payload = fixture.Shop.Get<IGrainStorageSerializer>().Serialize(new List<string> { grain }).ToMemory();
            var key = GrainStateKey.Of("grains", service, GrainId.Parse(grain), "profile").Register;
            await fixture.Shop.Get<IRegisterClient>()
                .PutAsync(key, new GrainStateRecord(Cleared: false, null, payload).Encode());
        }
    }
}

public interface IProfileGrain : IGrainWithStringKey
{
    Task<string> ReadAsync();

    Task AppendAsync(string text);
}

public abstract class ProfileGrain(IPersistentState<List<string>> profile) : Grain, IProfileGrain
{
    public async Task<string> ReadAsync()
    {
        await profile.ReadStateAsync();
        return string.Concat(profile.State);
    }

    public Task AppendAsync(string text)
    {
        profile.State.Add(text);
        return profile.WriteStateAsync();
    }
}

public sealed class DealerGrain([PersistentState("profile")] IPersistentState<List<string>> state)
    : ProfileGrain(state);

public sealed class SupplierGrain([PersistentState("profile")] IPersistentState<List<string>> state)
    : ProfileGrain(state);

/// <summary>The supplier in the build for ADO.NET. Its type makes no difference there.</summary>
public sealed class RenamedSupplierGrain([PersistentState("supplier-profile")] IPersistentState<List<string>> state)
    : ProfileGrain(state);
