using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;
using Orleans.Journaling;

#pragma warning disable ORLEANSEXP005

namespace CasPaxos.Console.Tests;

[Collection(nameof(SharedApplication))]
public sealed class JournaledGrainTests(SharedApplication shared)
{
    [Fact]
    public async Task The_page_of_grains_finds_and_pages_grains_with_events_and_with_durable_state()
    {
        var app = await shared.GetAsync();
        await Task.WhenAll(
            Enumerable.Range(0, 51).Select(i => app.Client.GetGrain<IDiaryGrain>($"{i:D2}").NoteAsync()));
        await app.Client.GetGrain<IDiaryGrain>("a <b>/c").NoteAsync();
        await app.Client.GetGrain<ICupboardGrain>(42).FillAsync();

        var types = await app.Browser.GetStringAsync("grains");
        var first = await app.Browser.GetStringAsync("grains?type=DiaryGrain");
        var second = await app.Browser.GetStringAsync(OperatedApplication.Find(first, "grains"));

        Assert.Contains("href=\"grains?type=diary\"", types, StringComparison.Ordinal);
        Assert.Contains("href=\"grains?type=cupboard\"", types, StringComparison.Ordinal);
        Assert.Equal(Enumerable.Range(0, 50).Select(static i => $"{i:D2}"), IdsIn(first));
        Assert.Equal(["50", "a &lt;b&gt;/c"], IdsIn(second));
        Assert.Equal(["a &lt;b&gt;/c"], IdsIn(await app.Browser.GetStringAsync("grains?type=diary&id=a+%3Cb%3E/c")));
        Assert.Equal(["2A"], IdsIn(await app.Browser.GetStringAsync("grains?type=CupboardGrain&id=42")));
        Assert.Empty(IdsIn(await app.Browser.GetStringAsync("grains?type=diary&id=0")));
        (await app.Browser.GetAsync(OperatedApplication.Find(first, "register"))).EnsureSuccessStatusCode();
    }

    private static IEnumerable<string> IdsIn(string page) =>
        Regex.Matches(page, "href=\"register\\?[^>]*>([^<]*)</a></td><td>1</td><td>0<")
            .Select(static id => id.Groups[1].Value);
}

public interface IDiaryGrain : IGrainWithStringKey
{
    Task NoteAsync();
}

public sealed class DiaryGrain : JournaledGrain<List<string>, string>, IDiaryGrain
{
    public Task NoteAsync()
    {
        RaiseEvent("rain");
        return ConfirmEvents();
    }

    protected override void TransitionState(List<string> state, string @event) => state.Add(@event);
}

public interface ICupboardGrain : IGrainWithIntegerKey
{
    Task FillAsync();
}

public sealed class CupboardGrain([FromKeyedServices("cups")] IDurableDictionary<string, string> cups)
    : DurableGrain, ICupboardGrain
{
    public async Task FillAsync()
    {
        cups["blue"] = "tea";
        await WriteStateAsync();
    }
}
