using System.Text.RegularExpressions;
using CasPaxos.Testing;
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
        Assert.Contains("2A", IdsIn(await app.Browser.GetStringAsync("grains?type=CupboardGrain&id=42")).Single());
        Assert.Empty(IdsIn(await app.Browser.GetStringAsync("grains?type=diary&id=0")));
        (await app.Browser.GetAsync(OperatedApplication.Find(first, "register"))).EnsureSuccessStatusCode();
    }

    [Fact]
    public async Task A_journaled_grain_shows_its_latest_events_and_its_snapshot()
    {
        var app = await shared.GetAsync();
        await app.Client.GetGrain<ITillGrain>("1").SellAsync(count: 120);
        await app.Client.GetGrain<ICupboardGrain>(7).FillAsync();

        var till = await Eventually.ReachedAsync(() => OpenAsync("till&id=1"), page => page.Contains("Snapshot of"));

        Assert.Contains("Events: the latest 20 of 120", till);
        Assert.Matches("(?s)&lt;i&gt;119&lt;/i&gt;.*&lt;i&gt;100&lt;/i&gt;.*Snapshot of the first 120", till);
        Assert.Matches("&quot;Count&quot;: 120,\\s+&quot;Last&quot;: {\\s+&quot;Item&quot;: &quot;&lt;i&gt;119", till);
        Assert.Matches("class=\"entry\">[^<]*blue[^<]*tea", await OpenAsync("cupboard&id=7"));

        async Task<string> OpenAsync(string grain) => await app.Browser.GetStringAsync(
            OperatedApplication.Find(await app.Browser.GetStringAsync($"grains?type={grain}"), "register"));
    }

    [Theory]
    [InlineData("grains?type=basket&id=10", "basket%2FA%2F")]
    [InlineData("grains?type=cupboard&id=10", "cupboard%2FA\"")]
    [InlineData("grains?id=10", "basket%2FA%2F")]
    [InlineData("reminders?type=basket&id=10", "basket%252FA%2F")]
    [InlineData("reminders?id=10", "basket%252FA%2F")]
    public async Task A_search_for_a_number_lists_that_grain_first_also_without_a_type(string search, string first)
    {
        var app = await shared.GetAsync();
        foreach (var number in new[] { 10, 16 })
        {
            await app.Client.GetGrain<IBasketGrain>(number).FillAsync("plums");
            await app.Client.GetGrain<ICupboardGrain>(number).FillAsync();
        }

        var page = await app.Browser.GetStringAsync(search);

        Assert.Contains(first, Regex.Match(page, "href=\"register\\?[^>]*>").Value);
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

public interface ITillGrain : IGrainWithStringKey
{
    Task SellAsync(int count);
}

[GenerateSerializer]
public sealed record Sale([property: Id(0)] string Item);

[GenerateSerializer]
public sealed class Takings
{
    [Id(0)]
    public int Count { get; set; }

    [Id(1)]
    public object? Last { get; set; }
}

public sealed class TillGrain : JournaledGrain<Takings, Sale>, ITillGrain
{
    public Task SellAsync(int count)
    {
        RaiseEvents(Enumerable.Range(0, count).Select(static i => new Sale($"<i>{i}</i>")));
        return ConfirmEvents();
    }

    protected override void TransitionState(Takings state, Sale @event)
    {
        state.Count++;
        state.Last = @event;
    }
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
