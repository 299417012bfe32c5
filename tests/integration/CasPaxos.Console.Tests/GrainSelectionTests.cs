using System.Text.RegularExpressions;

namespace CasPaxos.Console.Tests;

/// <summary>The console, undo and forget find the same grain for the same text, and leave its neighbour.</summary>
[Collection(nameof(SharedApplication))]
public sealed class GrainSelectionTests(SharedApplication shared) : IDisposable
{
    private const string Order = "3f2504e0-4f89-41d3-9a0c-0305e82c3301";

    private readonly Testing.TemporaryFolder _folder = new("caspaxos-selection-");

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Each_kind_of_name_leads_to_its_grain()
    {
        var app = await shared.GetAsync();
        var box = app.Client.GetGrain<IBoxGrain<string>>("ada").GetGrainId();
        var longKey = new string('k', 1100);
        Row[] rows =
        [
            new("TagGrain", "26+eu", Tag("1A+eu"), Tag("1A+us")),
            new("tag", $"{Order}+eu", Tag($"{Guid.Parse(Order):N}+eu"), Tag($"{Guid.Parse(Order):N}")),
            new("BoxGrain", "ada", box, Tag("ada")),
            new("tag", "eu%2Fada", Tag("eu/ada"), Tag("eu")),
            new("eu/vip", "a/b", GrainId.Create("eu/vip", "a/b"), GrainId.Create("eu/vip", "a")),
            new("tag", "%FF", new(GrainType.Create("tag"), new IdSpan([0xFF])), Tag("\uFFFD")),
            new("tag", longKey, Tag(longKey), Tag($"{longKey}k")),
        ];
        var all = rows.SelectMany(static row => new[] { row.Meant, row.Neighbour }).Select(Grain).ToList();
        await Task.WhenAll(all.Select(static grain => grain.SetAsync("right")));
        await app.RunAsync(0, "backup", _folder.PathOf("backup"));
        await Task.WhenAll(all.Select(static grain => grain.SetAsync("later")));

        Assert.Contains("eu/vip", await app.RunAsync(3, "forget", "--grain", "MemberGrain/a", "--apply"));
        Assert.Contains(">eu/vip<", await app.Browser.GetStringAsync("grains?type=MemberGrain&id=a"));
        await Parallel.ForEachAsync(rows, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (row, stop) =>
        {
            var page = await app.Browser.GetStringAsync(
                $"grains?type={Uri.EscapeDataString(row.Type)}&id={Uri.EscapeDataString(row.Key)}", stop);
            Assert.Single(Regex.Matches(page, "href=\"register\\?"));
            await FollowPreviewAsync(row, "undo", _folder.PathOf("backup"), "--save", _folder.PathOf());
            Assert.Equal(("right", "later"), await ReadAsync(row));
            await FollowPreviewAsync(row, "forget");
            Assert.Equal(("", "later"), await ReadAsync(row));
        });

        ITaggedGrain Grain(GrainId id) => app.Client.GetGrain<ITaggedGrain>(id);

        async Task<(string, string)> ReadAsync(Row row) =>
            (await Grain(row.Meant).GetAsync(), await Grain(row.Neighbour).GetAsync());

        async Task FollowPreviewAsync(Row row, params string[] command)
        {
            var preview = await app.RunAsync(0, [.. command, "--grain", $"{row.Type}/{row.Key}"]);
            var advice = Regex.Match(preview, "With (--grain .* --apply)").Groups[1].Value;
            await app.RunAsync(0, [.. command, .. advice.Split(' ').Select(static word => word.Trim('\''))]);
        }
    }

    public void Dispose() => _folder.Dispose();

    private static GrainId Tag(string key) => GrainId.Create("tag", key);

    private sealed record Row(string Type, string Key, GrainId Meant, GrainId Neighbour);
}

public interface ITaggedGrain : IGrain
{
    Task SetAsync(string text);

    Task<string> GetAsync();
}

public interface IBoxGrain<T> : ITaggedGrain, IGrainWithStringKey;

public abstract class TaggedGrain : Grain<List<string>>, ITaggedGrain
{
    public Task SetAsync(string text)
    {
        State = [text];
        return WriteStateAsync();
    }

    public Task<string> GetAsync() => Task.FromResult(string.Concat(State));
}

public sealed class TagGrain : TaggedGrain;

[GrainType("eu/vip")]
public sealed class MemberGrain : TaggedGrain;

public sealed class BoxGrain<T> : TaggedGrain, IBoxGrain<T>;
