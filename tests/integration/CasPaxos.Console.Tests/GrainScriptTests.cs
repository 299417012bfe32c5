using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Console.Tests;

/// <summary>Command lines that an operator's script repeats for any key.</summary>
[Collection(nameof(SharedApplication))]
public sealed class GrainScriptTests(SharedApplication shared)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task String_keys_with_digits_need_no_option_and_a_repeated_purge_is_told_from_a_misspelt_one()
    {
        using var folder = new TemporaryFolder("caspaxos-script-");
        var app = await shared.GetAsync();

        // Both keys could be integers, so only the silo can know that they are strings.
        var (order, twin) = (app.Client.GetGrain<IParcelGrain>("42"), app.Client.GetGrain<IParcelGrain>("2A"));
        await Task.WhenAll(order.SetAsync("right"), twin.SetAsync("right"));
        await app.RunAsync(0, "backup", folder.PathOf("backup.jsonl"));
        await Task.WhenAll(order.SetAsync("wrong"), twin.SetAsync("later"));

        await app.RunAsync(
            0, "undo", folder.PathOf("backup.jsonl"), "--grain", "parcel/42", "--apply", "--save", folder.PathOf());
        Assert.Equal("right", await order.GetAsync());
        await app.RunAsync(0, "forget", "--grain", "parcel/42", "--apply");

        // A purge of databases is never complete, so both end with 9.
        var repeated = await app.RunAsync(9, "forget", "--grain", "parcel/42", "--apply", "--purge");
        var misspelt = await app.RunAsync(9, "forget", "--grain", "parcel/43", "--apply", "--purge");

        Assert.Equal((null, "later"), (await order.GetAsync(), await twin.GetAsync()));
        Assert.Contains("The data of parcel/42 was deleted before", repeated, StringComparison.Ordinal);
        Assert.Contains("Nothing was deleted", misspelt, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task On_nodes_a_repeated_purge_succeeds_and_a_misspelt_one_does_not()
    {
        await using var nodes = new GrowingNodes(3);
        await nodes.CreateAsync(3);
        await nodes.RunAsync($"put grains/{SiloProcessCluster.ClusterId}/parcel/ada/text private");
        await nodes.RunAsync("forget --grain parcel/ada --apply");

        var repeated = await nodes.RunAsync("forget --grain parcel/ada --apply --purge");

        Assert.Contains("Every node has overwritten", repeated);
        Assert.Contains("Nothing was deleted", await nodes.RunAsync("forget --grain parcel/adda --apply --purge", 3));
    }
}

public interface IParcelGrain : IGrainWithStringKey
{
    Task SetAsync(string text);

    Task<string?> GetAsync();
}

public sealed class ParcelGrain([PersistentState("text")] IPersistentState<List<string>> stored) : Grain, IParcelGrain
{
    public Task SetAsync(string text)
    {
        stored.State = [text];
        return stored.WriteStateAsync();
    }

    public Task<string?> GetAsync() => Task.FromResult(stored.State.FirstOrDefault());
}
