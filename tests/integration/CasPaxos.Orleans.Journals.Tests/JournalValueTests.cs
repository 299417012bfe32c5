#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Orleans.Journaling;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Simulation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Journaling;
using Orleans.Journaling.Json;

namespace CasPaxos.Orleans.Journals.Tests;

public interface IBudgetGrain : IGrainWithStringKey
{
    Task<string> SpendAsync(int amount, bool withNote);
}

/// <summary>A value of a durable collection comes back as it was written, or its write fails.</summary>
public sealed class JournalValueTests
{
    private const string StoredDrawing =
        """{"Name":"a","Shape":{},"Frame":null,"Layers":[{"Shape":{},"Size":"3","Day":"Friday","Later":1}]""" +
        ""","Undo":[1,2],"Newer":[1]}""";

    private static readonly JsonSerializerOptions Options = ReadOptions();

    [Fact]
    public async Task A_budget_outlasts_restarts_and_a_refused_value_changes_nothing()
    {
        IRegisterClient registers = new MemoryLogs().Registers;
        List<string> seen = [];

        foreach (var amount in (int[])[1, 2, 4])
        {
            using var silo = JournalSilos.BuildSilo(builder => builder.AddCasPaxosJournalStorage()
                .Configure<JsonJournalOptions>(json => json.SerializerOptions.WriteIndented = amount == 2)
                .Services.AddSingleton(registers));
            await silo.StartAsync();
            var budget = silo.Grains().GetGrain<IBudgetGrain>("ada");
            var refusal = await Assert.ThrowsAsync<NotSupportedException>(() => budget.SpendAsync(8, withNote: true));
            Assert.Contains("its member 'Note'", refusal.Message);
            seen.Add(await budget.SpendAsync(amount, withNote: false));
            await silo.StopAsync();
        }

        Assert.Equal("credit 93, spent 7, last (4, 93), undo 4 2 1, lines 1 2 4", seen[^1]);
    }

    [Fact]
    public void A_member_without_a_setter_that_plain_JSON_has_stored_is_read()
    {
        var read = JsonSerializer.Deserialize<Budget>("""{"Credit":7,"Lines":[1,2]}""", Options)!;

        Assert.Equal("credit 7, spent 0, last (0, 0), undo , lines 1 2", $"{read}");
    }

    [Fact]
    public void A_stored_member_that_nothing_can_create_keeps_its_initial_value_and_costs_no_other_member() =>
        Assert.Equal(StoredDrawing, Rewrite(Options));

    [Fact]
    public void A_member_with_a_setter_is_never_skipped() => Assert.Throws<NotSupportedException>(
        () => JsonSerializer.Deserialize<Drawing>("""{"Name":"a","Shape":{},"Frame":{}}""", Options));

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("journal-falls-back-for-whole-value", "ref reader, json._lenient", "ref reader, json._plain")]
    [InlineData("journal-skips-readable-member", "member.Set!(target, ", "_ = (target, ")]
    [InlineData("journal-reverses-stack", ".WithAddedModifier(JsonStacks.Watch)", "")]
    public void A_mutant_loses_a_member_or_cannot_write_it(string name, string text, string broken)
    {
        var mutant = new Mutant(name, "A durable value changes.", new Patch("json/JournalJson.cs", text, broken));
        var json = new JsonJournalOptions();
        MutantCompiler.Build(mutant, typeof(JournalJson)).GetMethod(nameof(JournalJson.AddLast))!.Invoke(null, [json]);

        var failure = Record.Exception(() => Assert.Equal(StoredDrawing, Rewrite(json.SerializerOptions)));

        Assert.Matches("Strings differ|would come back with another value", failure?.Message);
    }

    [Fact]
    public void Unknown_members_are_kept_unless_they_were_removed()
    {
        var read = JsonSerializer.Deserialize<Item>("""{"Name":"a","Newer":[1],"Gone":2}""", Options);

        Assert.Equal("""{"Name":"a","Newer":[1]}""", JsonSerializer.Serialize(read, Options));
    }

    [Fact]
    public void A_derived_class_comes_back_only_if_its_base_names_it()
    {
        var named = JsonSerializer.Serialize<Animal>(new Dog("Rex", 4), Options);

        Assert.Equal(new Dog("Rex", 4), JsonSerializer.Deserialize<Animal>(named, Options));
        Assert.Contains("[JsonDerivedType]", Refusal<Item>(new PricedItem("a", 1)));
        Assert.Contains("no activation could read it", Refusal<Shape>(new Circle()));
        Assert.Contains("would come back as a JsonElement", Refusal<object>(1));
    }

    private static string Rewrite(JsonSerializerOptions options) =>
        JsonSerializer.Serialize(JsonSerializer.Deserialize<Drawing>(StoredDrawing, options), options);

    private static string Refusal<T>(T value) =>
        Assert.Throws<NotSupportedException>(() => JsonSerializer.Serialize(value, Options.GetTypeInfo<T>())).Message;

    private static JsonSerializerOptions ReadOptions()
    {
        using var silo = JournalSilos.BuildSilo(static builder => builder.UseCasPaxosDurableJobs());
        return silo.Services.GetRequiredService<IOptions<JsonJournalOptions>>().Value.SerializerOptions;
    }

    [RemovedMembers("Gone")]
    private record Item(string Name);

    private sealed record PricedItem(string Name, int Price) : Item(Name);

    [JsonDerivedType(typeof(Dog), "dog")]
    private abstract record Animal(string Name);

    private sealed record Dog(string Name, int Legs) : Animal(Name);

    private abstract class Shape;

    private sealed class Circle : Shape;

    private sealed record Drawing(string Name)
    {
        public Shape Shape { get; } = new Circle();

        public Shape? Frame { get; set; }

        public List<Layer> Layers { get; } = [];

        public Stack<int> Undo { get; } = [];
    }

    private sealed class Layer
    {
        public Shape Shape { get; } = new Circle();

        [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
        public int Size { get; private set; }

        [JsonConverter(typeof(JsonStringEnumConverter))]
        public DayOfWeek Day { get; private set; }
    }
}

[GenerateSerializer]
public sealed class Budget
{
    [Id(0)]
    private int _spent;

    [Id(1)]
    public int Credit { get; private set; } = 100;

    [Id(2)]
    public (int Amount, int Left) Last { get; set; }

    [Id(3)]
    public Stack<int> Undo { get; set; } = [];

    [Id(4)]
    public List<int> Lines { get; } = [];

    [Id(5)]
    public object? Note { get; set; }

    public void Spend(int amount)
    {
        _spent += amount;
        Credit -= amount;
        Last = (amount, Credit);
        Undo.Push(amount);
        Lines.Add(amount);
    }

    public override string ToString() =>
        $"credit {Credit}, spent {_spent}, last {Last}, undo {string.Join(' ', Undo)}, lines {string.Join(' ', Lines)}";
}

public sealed class BudgetGrain([FromKeyedServices("budgets")] IDurableDictionary<string, Budget> budgets)
    : DurableGrain, IBudgetGrain
{
    public async Task<string> SpendAsync(int amount, bool withNote)
    {
        var budget = !withNote && budgets.TryGetValue("own", out var stored) ? stored : new();
        budget.Note = withNote ? amount : null;
        budget.Spend(amount);
        budgets["own"] = budget;
        await WriteStateAsync();
        return $"{budget}";
    }
}
