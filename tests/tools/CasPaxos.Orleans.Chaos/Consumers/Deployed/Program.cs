using System.Globalization;
using System.Net;
using System.Text.Json;
using Application;
using CasPaxos.Orleans.Rehearsing;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Storage;

// One silo. Its settings come from the environment, and its work from the campaign's HTTP requests.
var builder = WebApplication.CreateSlimBuilder();
var settings = builder.Configuration;
builder.Logging.SetMinimumLevel(LogLevel.Critical).AddFilter("CasPaxos", LogLevel.Warning);
builder.UseOrleans(silo => silo
    .UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"))
    .ConfigureEndpoints(
        IPAddress.Loopback, settings.GetValue<int>("Silo:SiloPort"), settings.GetValue<int>("Silo:GatewayPort"))
    .AddAdoNetGrainStorage("AdoNet", ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", settings["Database"]!))
    .AddCasPaxosGrainStorage("JsonState", options => options.Serializer = StateSerializer.Default)
    .AddCasPaxosGrainStorage("BinaryState", options => options.Serializer = StateSerializer.Binary)
    .AddCasPaxosLogConsistencyProvider("JsonJournal", Trim)
    .AddCasPaxosLogConsistencyProvider("BinaryJournal", options => options.Configure(Trim).Configure<Serializer>(
        (journal, binary) => journal.GrainStorageSerializer = new OrleansGrainStorageSerializer(binary)))
    .AddLossyUpgrades()
    .AddUpgrades());
if (args is ["rehearse", _, "unstartable"])
{
    builder.Services.Configure<GrainTypeOptions>(grains => grains.Classes.Add(Unstartable.Class));
}

var app = builder.Build();
if (args is ["init"])
{
    await app.Services.InitializeCasPaxosAsync();
    return;
}

if (args is ["rehearse", var file, ..])
{
    var report = await app.Services.RehearseCasPaxosAsync(new RehearsalOptions());
    await File.WriteAllTextAsync(file, JsonSerializer.Serialize(
        report.Findings.Select(one => new { one.GrainType, Kind = $"{one.Kind}", one.Name, one.Reason })));
    return;
}

app.MapGet("/health/ready", () => $"{CultureInfo.CurrentCulture.Name} {TimeZoneInfo.Local.Id}");
app.MapPost("/visit", (IGrainFactory grains) =>
    grains.GetGrain<IVisitorGrain>(GrainId.Create("visitor", "7")).VisitAsync());
app.MapPost("/{type}/{count}/{build}", async (string type, int count, int build, IGrainFactory grains) =>
{
    try
    {
        // The ADO.NET provider tells grains apart by their keys and the names of their states, not by their types.
        return Results.Json(await grains.GetGrain<ISubjectGrain>(GrainId.Create(type, type)).StepAsync(count, build));
    }
    catch (Exception failure)
    {
        return Results.Text($"{failure}", statusCode: StatusCodes.Status500InternalServerError);
    }
});
await app.RunAsync(settings["Silo:HttpUrl"]);

static void Trim(CasPaxosLogConsistencyOptions options)
{
    (options.SnapshotEvents, options.KeepEvents) = (2, 4);
#if NEW && !FAULTY
    // Build 2 had these members, and it does not come back.
    options.AcceptedChanges.Add("RenameMember.Title");
    options.AcceptedChanges.Add("MoveIntoNested.Address");
#endif
}
