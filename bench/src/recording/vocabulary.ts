/**
 * The words from which the recorded applications get their names and settings. Kubernetes itself uses none of them, so the workload can
 * recognize them in a recorded object and replace them by others.
 */

const TEXT = `
acme atom bank beam bill blog bolt book cart chat city coin crew dash deal desk dock door fare feed fern film food form fuel game
gift goal gold hall hire idea kiln lake loan mail menu mint news note page park plan poll quiz rank rent risk room sale seat ship
shop star team tour trip vote actor album alert asset audit badge basin board brand cargo chart claim clerk coach crate delta
draft fleet forum fraud grant guest guide hotel inbox kiosk ledge lobby media metro movie music offer order panel parse photo
pilot plaza price promo query queue quote radar radio relay score sheet shelf stock story tally tenor topic track trade train
vault venue video wagon advert agenda anchor banner basket beacon bidder broker budget bundle campus canvas carton coupon course
credit dealer digest driver editor engine export filter flight garage harbor import ingest invite ledger lender letter locale
lookup market mentor mobile notice parcel payout permit pickup planet player portal rating recipe refund rental report review
reward router salary search seller sensor signal signup stream studio survey tariff tenant ticket travel upload vendor wallet
adviser archive auction balance billing booking catalog charter comment compass contact courier cruiser deposit diagram expense
factory finance gallery gateway harvest history invoice journal keyword library listing lottery meeting mileage monitor partner
payment payroll pension planner podcast pricing printer privacy product project ranking receipt roaming royalty scanner scoring
shipper shuttle support traffic trailer voucher weather webhook welcome activity analysis approval basement briefing calendar
campaign carriage checkout clearing commerce compiler consumer contract currency customer database delivery discount dispatch
district document exchange feedback forecast frontend geocoder identity importer incident keychain language location merchant
mortgage notebook notifier overview passport pharmacy pipeline playlist producer purchase referral reminder renderer resolver
shipment shopping showcase supplier timeline tracking transfer treasury upstream workflow`;

export const WORDS: readonly string[] = TEXT.trim().split(/\s+/);
