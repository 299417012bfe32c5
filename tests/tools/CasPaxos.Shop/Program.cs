using System.CommandLine;
using CasPaxos.Orleans.Testing;
using CasPaxos.Shop;
using Microsoft.Extensions.Configuration;

if (ApplicationSilo.IsAskedFor(args))
{
    return await ApplicationSilo.RunAsync(args, silo =>
    {
        var shop = silo.Configuration.GetSection("Shop");
        ShopCluster.WithQueries(shop["Database"], shop.GetValue<int>("Version"), shop.GetValue<int>("Mapping"))(
            ShopCluster.AddProviders(silo));
    });
}

var seed = new Option<int>("--seed") { Description = "Chooses writes and victims.", DefaultValueFactory = _ => 1 };
var queries = new Command(
    "queries",
    "Runs views, a projection and a mirror under load, through kills, deployments and changes of the members. The " +
    "exit status is 1 if one of them differs from the grains, or if a read after a barrier lacks its own write.")
{
    seed,
};
queries.SetAction(parsed => QueriesCampaign.RunAsync(parsed.GetValue(seed)));
return await new RootCommand { queries }.Parse(args).InvokeAsync();
