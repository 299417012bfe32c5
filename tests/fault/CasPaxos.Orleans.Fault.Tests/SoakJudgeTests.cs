using System.Xml.Linq;
using CasPaxos.Orleans.Chaos;

namespace CasPaxos.Orleans.Fault.Tests;

public sealed class SoakJudgeTests
{
    [Theory]
    [InlineData(false, new double[] { 1, 5, 10, 10, 10, 10, 11, 12 })]
    [InlineData(false, new double[] { 5, 15, 5, 15, 5, 15, 4, 19 })]
    [InlineData(true, new double[] { 9, 10, 11, 12, 13, 14, 15, 16 })]
    [InlineData(true, new double[] { 0, 0, 0, 0, 0, 0, 0, 1 })]
    public void A_leak_is_told_from_a_warm_up_and_a_cycle_and_is_drawn_red(bool leaks, double[] values)
    {
        var series = new Series("<size>", IsSize: true) { Values = [.. values] };

        var colour = XElement.Parse(SoakPlot.Draw([series])).Descendants().Attributes("stroke").Single().Value;

        Assert.Equal((leaks, leaks), (series.KeepsGrowing, colour == "firebrick"));
    }
}
