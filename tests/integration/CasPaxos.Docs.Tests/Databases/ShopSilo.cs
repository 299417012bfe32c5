using System.Runtime.Versioning;
using System.Text.Json;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests.Databases;

/// <summary>A process of an application that begins on Orleans' ADO.NET storage, and then gets replicas.</summary>
[UnsupportedOSPlatform("windows")]
internal sealed class ShopSilo : IAsyncDisposable
{
    /// <summary>With the section <c>CasPaxos:Cluster</c>, it is the silo of the guide, with a view.</summary>
    private const string Program = """
        using CasPaxos.Orleans;
        using Microsoft.AspNetCore.Builder;
        using Microsoft.AspNetCore.Mvc;
        using Microsoft.EntityFrameworkCore;
        using Microsoft.Extensions.Configuration;
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;

        var builder = WebApplication.CreateBuilder(args);
        var settings = builder.Configuration;
        builder.UseOrleans(silo =>
        {
            if (!settings.GetSection("CasPaxos:Cluster").Exists())
            {
                silo.UseLocalhostClustering(settings.GetValue<int>("Orleans:Endpoints:SiloPort"), 0, null, "shop")
                    .AddAdoNetGrainStorageAsDefault(
                        old => (old.Invariant, old.ConnectionString) = (settings["Invariant"], settings["Old"]));
                return;
            }

            silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"))
                .AddCasPaxosView<ShopDb>("shop", version: 1, map => map
                    .State<BasketGrain, Note, Row>("cart", (id, note) => [new($"{id}", note.Text)])
                    .State<LedgerGrain, Note, Row>("book", (id, note) => [new($"{id}", note.Text)]));
        });
        var app = builder.Build();
        app.MapPut("/{type}/{key}/{text}", (string type, string key, string text) => Find(type, key).SetAsync(text));
        app.MapGet("/{type}/{key}", (string type, string key) => Find(type, key).GetAsync());
        app.MapGet("/view", async ([FromServices] IGrainView<ShopDb> view) =>
        {
            await view.CatchUpAsync();
            await using var db = await view.OpenAsync();
            return await db.Set<Row>().ToDictionaryAsync(row => row.Id, row => row.Text);
        });
        await app.RunAsync();

        INote Find(string type, string key) => app.Services.GetRequiredService<IGrainFactory>().GetGrain<INote>(
            type == "order"
                ? GrainId.Create(GrainType.Create(type), GrainIdKeyExtensions.CreateGuidKey(Guid.Parse(key)))
                : GrainId.Create(type, key));

        public sealed record Row(string Id, string Text);

        public sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
        {
            protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddCasPaxos(typeof(Row));
        }

        [GenerateSerializer]
        public sealed class Note
        {
            [Id(0)]
            public string Text { get; set; } = "";
        }

        public interface INote : IGrain
        {
            Task SetAsync(string text);

            Task<string> GetAsync();
        }

        public abstract class NoteGrain(IPersistentState<Note> note) : Grain, INote
        {
            public Task SetAsync(string text)
            {
                note.State.Text = text;
                return note.WriteStateAsync();
            }

            public Task<string> GetAsync() => Task.FromResult(note.State.Text);
        }

        public sealed class BasketGrain([PersistentState("cart")] IPersistentState<Note> note) : NoteGrain(note);

        public sealed class LedgerGrain([PersistentState("book")] IPersistentState<Note> note) : NoteGrain(note);

        public sealed class OrderGrain([PersistentState("state")] IPersistentState<Note> note) : NoteGrain(note);
        """;

    private readonly LoggedProcess _process;
    private readonly HttpClient _http;

    private ShopSilo(TestScope scope, IEnumerable<(string Name, string Value)> settings)
    {
        var (url, folder) = ($"http://127.0.0.1:{scope.NextPort()}", scope.NewFolder());
        string[] arguments =
        [
            $"--Urls={url}", "--Orleans:ServiceId=shop", "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1",
            $"--Orleans:Endpoints:SiloPort={scope.NextPort()}", $"--Orleans:Endpoints:GatewayPort={scope.NextPort()}",
            "--Logging:LogLevel:Default=Warning", "--Logging:LogLevel:Microsoft.Hosting.Lifetime=Information",
            .. settings.Select(static one => $"--{one.Name}={one.Value}"),
        ];
        _process = new(
            Path.Combine(folder, "silo.log"),
            ["env", "-C", scope.PathOf(), .. ProgramRunner.Launcher, .. arguments],
            new Dictionary<string, string> { ["TMPDIR"] = folder });
        _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(url) };
    }

    /// <summary>Writes the program into the scope's folder, from which it also reads its appsettings.json.</summary>
    public static void Compile(TestScope scope) => ExampleCompiler.Emit(Program, scope.PathOf("Example.dll"));

    public static async Task<ShopSilo> StartAsync(TestScope scope, params (string Name, string Value)[] settings)
    {
        var silo = scope.AddSilo(new ShopSilo(scope, settings));
        silo._process.Start();
        await Eventually.HoldsAsync(
            () => Task.FromResult(silo._process.Id is null || silo.ReadLog().Contains(ProgramRunner.Started)));
        Assert.True(silo._process.Id is not null, silo.ReadLog());
        return silo;
    }

    public string ReadLog() => _process.ReadLog();

    public async Task PutAsync(string grain, string text)
    {
        using var answer = await _http.PutAsync(new Uri($"{grain}/{text}", UriKind.Relative), content: null);
        Assert.True(answer.IsSuccessStatusCode, $"A write of {grain} has failed:\n{ReadLog()}");
    }

    public Task<string> GetAsync(string grain) => _http.GetStringAsync(new Uri(grain, UriKind.Relative));

    /// <summary>Returns the text of each basket and ledger, as the view has it.</summary>
    public async Task<Dictionary<string, string>> ReadViewAsync() =>
        JsonSerializer.Deserialize<Dictionary<string, string>>(await GetAsync("view"))!;

    public async Task StopAsync() => Assert.Equal(0, await _process.StopAsync());

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _process.DisposeAsync();
    }
}
